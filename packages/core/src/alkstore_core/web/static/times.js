// Shows times in the browser's time zone on request. The server always writes them in UTC.
"use strict";

(() => {
  const toggle = document.getElementById("zone");
  if (!toggle) return;
  const KEY = "alkstore-local-time";
  const TIME = /(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)(\.\d+)? (UTC|[+-]\d\d:\d\d)/g;
  const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
  let isLocal = localStorage.getItem(KEY) === "yes";

  const offset = (ms) => (ms < 0 ? "-" : "+") + new Date(Math.abs(ms)).toISOString().slice(11, 16);

  // The result names its offset, so it can be converted back, or pasted into a search filter.
  function inZone(_, day, clock, fraction, zone) {
    const time = new Date(`${day}T${clock}${zone === "UTC" ? "Z" : zone}`);
    const ahead = isLocal ? -time.getTimezoneOffset() * 60000 : 0;
    const shifted = new Date(time.getTime() + ahead).toISOString().slice(0, -5).replace("T", " ");
    return `${shifted}${fraction || ""} ${ahead ? offset(ahead) : "UTC"}`;
  }

  function convert(page) {
    for (const element of page.querySelectorAll("time, rect > title")) {
      const text = element.textContent.replace(TIME, inZone);
      if (text !== element.textContent) element.textContent = text;
      if (element.title) element.title = element.title.replace(TIME, inZone);
    }
    for (const zone of page.querySelectorAll(".zone")) zone.textContent = isLocal ? "local" : "UTC";
    toggle.setAttribute("aria-pressed", isLocal);
  }

  toggle.addEventListener("click", () => {
    isLocal = !isLocal;
    convert(document);
    localStorage.setItem(KEY, isLocal ? "yes" : "no");
  });
  // The server reads the typed times of this form in that zone, unless they have an offset.
  document.addEventListener("formdata", ({ target: form, formData }) => {
    if (isLocal && form.querySelector(".zone")) formData.set("zone", ZONE);
  });
  document.addEventListener("alkstore:fetched", (event) => convert(event.detail));

  toggle.title = `Show times in ${ZONE}`;
  toggle.hidden = false;
  convert(document);
})();
