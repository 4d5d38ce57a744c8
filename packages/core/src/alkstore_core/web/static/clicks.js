// Makes a double click act once. It is not deferred, because the second click can land on the
// next page as soon as that is drawn.
"use strict";

(() => {
  // A form becomes usable again, in case the user has stopped its request.
  const PAUSE_MS = 3000;
  const sent = new Set();

  addEventListener("click", (event) => {
    if (event.detail > 1 && event.target.closest("a, button")) event.preventDefault();
  });
  // Keys and some touch screens do not count clicks.
  addEventListener("submit", (event) => {
    const form = event.target;
    if (form.method !== "post") return;
    if (sent.has(form)) return event.preventDefault();
    sent.add(form);
    setTimeout(() => sent.delete(form), PAUSE_MS);
  });
  addEventListener("pageshow", () => sent.clear());
})();
