// Shows times in the browser's time zone on request. The server always writes them in UTC.
"use strict";

(() => {
  const toggle = document.getElementById("zone");
  if (!toggle) return;
  const KEY = "alkstore-local-time";
  const TIME = /(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)(\.\d+)? (UTC|[+-]\d\d:\d\d)/g;
  const DAY = /\d{4}[-/.]\d\d?[-/.]\d\d?|.*[a-z]{3}.*[ -]\d{4}/.source;
  const WITHOUT_ZONE = new RegExp(`^(${DAY})(?:[T, ]+(\\d\\d?)(:[\\d:.]+)? ?([AP]M)?)?$`, "i");
  let isLocal = localStorage.getItem(KEY) === "yes";

  const offset = (ms) => (ms < 0 ? "-" : "+") + new Date(Math.abs(ms)).toISOString().slice(11, 16);

  // Add the offset that applies on that day, so that the URL means the same to everyone.
  function withOffset(typed, day, hour = "00", rest = ":00", half = "") {
    const clock = `${hour}${rest} ${half}`.trim();
    const behind = new Date(`${day.replace(/[-.]/g, "/")} ${clock}`).getTimezoneOffset();
    return behind ? `${day} ${clock} ${offset(-behind * 60000)}` : typed;
  }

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
  document.querySelector(".filters")?.addEventListener("formdata", ({ formData }) => {
    for (const name of isLocal ? ["since", "until"] : []) {
      formData.set(name, formData.get(name).trim().replace(WITHOUT_ZONE, withOffset));
    }
  });
  document.addEventListener("alkstore:fetched", (event) => convert(event.detail));

  toggle.title = `Show times in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`;
  toggle.hidden = false;
  convert(document);
})();
