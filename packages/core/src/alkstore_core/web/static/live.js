// Refreshes the page in place, keeping the scroll position, the focus, selected text and ticked
// boxes. The page also works without this script.
"use strict";

(() => {
  // Remove an action's outcome from the URL, so that a reload does not show it again.
  const here = new URL(location.href);
  if (here.searchParams.has("done")) {
    here.searchParams.delete("done");
    history.replaceState(null, "", here);
  }

  const box = document.getElementById("live");
  if (!box) return;
  const period = Number(box.dataset.refresh) * 1000;
  const says = document.getElementById("live-state");
  const toggle = document.getElementById("live-toggle");
  let paused = sessionStorage.getItem("alkstore-paused") === "yes";
  let failures = 0;
  let timer = 0;
  let asking = null;
  // The overview's title counts the warnings, so it keeps refreshing, slowly, in a hidden tab.
  const hasCount = Boolean(document.getElementById("attention"));
  const hiddenPeriod = 12 * period;
  const isIdle = () => paused || (document.hidden && !hasCount);

  // Update `old` to match `fresh` with as few DOM changes as possible.
  function morph(old, fresh) {
    // The server recognizes a form that is sent twice by this field, so it must keep its value.
    if (old.name === "once" && fresh.name === "once") return;
    if (old.nodeType !== fresh.nodeType || old.nodeName !== fresh.nodeName) {
      old.replaceWith(document.importNode(fresh, true));
    } else if (old.nodeType === Node.TEXT_NODE) {
      if (old.data !== fresh.data) old.data = fresh.data;
    } else if (old.nodeType === Node.ELEMENT_NODE) {
      if (old.nodeName === "DETAILS") fresh.open = old.open;
      for (const { name } of [...old.attributes]) {
        if (!fresh.hasAttribute(name)) old.removeAttribute(name);
      }
      for (const { name, value } of fresh.attributes) {
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
      }
      morphChildren(old, fresh);
    }
  }

  // Match rows by key, so that a row keeps its element when it moves.
  function morphChildren(old, fresh) {
    const key = (node) => (node.dataset ? node.dataset.key : undefined);
    const kept = new Map([...old.children].filter(key).map((node) => [key(node), node]));
    let at = old.firstChild;
    for (const next of [...fresh.childNodes]) {
      const known = key(next);
      const match = known ? kept.get(known) : at && !key(at) ? at : undefined;
      if (!match) {
        old.insertBefore(document.importNode(next, true), at);
      } else {
        if (match === at) at = at.nextSibling;
        else old.insertBefore(match, at);
        morph(match, next);
      }
    }
    while (at) {
      const last = at;
      at = at.nextSibling;
      last.remove();
    }
  }

  const keys = (element) => [...element.children].map((row) => row.dataset.key).join("\n");

  function show(text) {
    const fresh = new DOMParser().parseFromString(text, "text/html");
    // Other scripts adjust the new page first, so that text which has not changed stays selected.
    document.dispatchEvent(new CustomEvent("alkstore:fetched", { detail: fresh }));
    const [main, freshMain] = [document, fresh].map((page) => page.getElementById("main"));
    if (!freshMain) return;
    document.title = fresh.title;
    // The page has become another one, as that of a job does when the job ends.
    if (main.dataset.template !== freshMain.dataset.template) {
      main.replaceWith(document.importNode(freshMain, true));
    }
    const focused = document.activeElement;
    const top = (button) => button.getBoundingClientRect().top;
    const places = [...document.querySelectorAll("#attention button")].map((b) => [b, top(b)]);
    for (const old of document.querySelectorAll("[data-live]")) {
      const next = fresh.getElementById(old.id);
      // Leave a form alone while the user fills it in.
      if (!next || old.querySelector("details[open] :is(textarea, #problem)")) continue;
      // Rows with buttons must not move under the pointer, so only show a notice that they changed.
      if (old.dataset.live !== "notice") morph(old, next);
      else document.getElementById(`${old.id}-changed`).hidden = keys(old) === keys(next);
    }
    // A click on a button that has just moved was probably meant for another one.
    for (const [button, before] of places) {
      if (top(button) !== before) button.animate({ pointerEvents: ["none", "none"] }, 500);
    }
    // A row loses the focus when it moves.
    if (focused !== document.activeElement) focused.focus({ preventScroll: true });
  }

  function say(text, trouble) {
    if (says.textContent !== text) says.textContent = text;
    box.classList.toggle("trouble", Boolean(trouble));
    if (trouble && hasCount) document.title = document.title.replace(/^(\(.+?\) )?/, "(?) ");
  }

  function plan(after) {
    clearTimeout(timer);
    if (!isIdle()) timer = setTimeout(refresh, document.hidden ? hiddenPeriod : after);
  }

  function end(text) {
    say(text, true);
    toggle.hidden = true;
    paused = true;
  }

  async function refresh() {
    if (asking) return;
    asking = new AbortController();
    const began = performance.now();
    const overdue = setTimeout(() => asking.abort(), 30000);
    try {
      const url = new URL(box.dataset.url || location.href, location.href);
      url.searchParams.set("refresh", "yes");
      // Pages never redirect, but a proxy or the admin does once its login has expired.
      const options = { signal: asking.signal, cache: "no-store", redirect: "manual" };
      const answer = await fetch(url, options);
      const text = await answer.text();
      if (isIdle()) return;
      if (answer.type === "opaqueredirect" || [401, 403].includes(answer.status)) {
        return end("Logged out; reload the page");
      }
      if (answer.status === 404) {
        show(text);
        return end("No longer exists");
      }
      if (!answer.ok) throw new Error(answer.status);
      show(text);
      failures = 0;
      say("Live");
    } catch (error) {
      if (isIdle()) return;
      failures += 1;
      say("No response; retrying", true);
    } finally {
      clearTimeout(overdue);
      asking = null;
      // Refresh slow pages less often, to limit the load on the database, and back off further
      // after each failure.
      const pause = Math.max(period, 10 * (performance.now() - began)) * 2 ** failures;
      plan(Math.min(pause, Math.max(period, 60000)));
    }
  }

  function turn() {
    toggle.textContent = paused ? "Start refreshing" : "Stop refreshing";
    if (paused) say("Not refreshing");
    else say("Live");
    if (isIdle()) clearTimeout(timer);
  }

  toggle.addEventListener("click", () => {
    paused = !paused;
    sessionStorage.setItem("alkstore-paused", paused ? "yes" : "no");
    turn();
    plan(0);
  });
  document.addEventListener("visibilitychange", () => plan(0));

  box.hidden = false;
  turn();
  plan(period);
})();
