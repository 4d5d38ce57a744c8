// Shows how far an action on many jobs has come, while the browser waits for the next page.
"use strict";

(() => {
  const PERIOD_MS = 400;
  let timer = 0;

  async function follow(box, once) {
    box.hidden = false;
    if (!once) return;
    try {
      const answer = await fetch(`progress?once=${encodeURIComponent(once.value)}`);
      const { handled, total } = await answer.json();
      Object.assign(box.querySelector("progress"), { max: total, value: handled });
      const counts = [handled, total].map((count) => count.toLocaleString("en"));
      box.querySelector("span").textContent = `${counts.join(" of ")} jobs`;
    } catch {
      // There is no count yet, or the server is busy with the action itself.
    }
    clearTimeout(timer);
    if (!box.hidden) timer = setTimeout(follow, PERIOD_MS, box, once);
  }

  addEventListener("submit", ({ target: form, defaultPrevented }) => {
    const box = form.closest("section, details")?.querySelector(".working");
    if (box?.hidden && !defaultPrevented) timer = setTimeout(follow, PERIOD_MS, box, form.elements.once);
  });
  // The Back button can restore this page as it was left.
  addEventListener("pagehide", () => {
    clearTimeout(timer);
    for (const box of document.querySelectorAll(".working")) box.hidden = true;
  });
})();
