// Shows times in the browser's time zone on request. The server always writes them in UTC.
"use strict";

(() => {
  const toggle = document.getElementById("zone");
  if (!toggle) return;
  const KEY = "alkstore-local-time";
  const TIME = /(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)(\.\d+)? (UTC|[+-]\d\d:\d\d)/g;
  let isLocal = localStorage.getItem(KEY) === "yes";

  // The result names its offset, so it can be converted back, or pasted into a search filter.
  function inZone(_, day, clock, fraction, zone) {
    const time = new Date(`${day}T${clock}${zone === "UTC" ? "Z" : zone}`);
    const ahead = isLocal ? -time.getTimezoneOffset() * 60000 : 0;
    const shifted = new Date(time.getTime() + ahead).toISOString().slice(0, -5).replace("T", " ");
    const offset = (ahead < 0 ? "-" : "+") + new Date(Math.abs(ahead)).toISOString().slice(11, 16);
    return `${shifted}${fraction || ""} ${ahead ? offset : "UTC"}`;
  }

  function convert(page) {
    for (const element of page.querySelectorAll("time, rect > title")) {
      const text = element.textContent.replace(TIME, inZone);
      if (text !== element.textContent) element.textContent = text;
      if (element.title) element.title = element.title.replace(TIME, inZone);
    }
    toggle.setAttribute("aria-pressed", isLocal);
  }

  toggle.addEventListener("click", () => {
    isLocal = !isLocal;
    convert(document);
    localStorage.setItem(KEY, isLocal ? "yes" : "no");
  });
  document.addEventListener("alkstore:fetched", (event) => convert(event.detail));

  toggle.title = `Show times in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`;
  toggle.hidden = false;
  convert(document);
})();
