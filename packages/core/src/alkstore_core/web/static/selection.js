// Adds "Select all" to a list with tick boxes, and disables its buttons while no job is ticked.
"use strict";

for (const label of document.querySelectorAll(".select-all")) {
  const all = label.control;
  const boxes = [...all.form.querySelectorAll(".pick [type=checkbox]")];
  const says = label.querySelector("span");
  const prompt = says.textContent;

  const update = ({ target }) => {
    if (target === all) for (const box of boxes) box.checked = all.checked;
    const count = boxes.filter((box) => box.checked).length;
    all.checked = count > 0 && count === boxes.length;
    all.indeterminate = count > 0 && !all.checked;
    says.textContent = count ? `${count} selected` : prompt;
    for (const button of all.form.querySelectorAll("[data-needs-ticks]")) button.disabled = !count;
  };

  label.hidden = false;
  all.form.addEventListener("change", (event) => {
    update(event);
    history.replaceState({ ticked: boxes.filter((box) => box.checked).map((box) => box.value) }, "");
  });
  // After Back, tick the same jobs again, wherever they are in the list now.
  addEventListener("pageshow", (event) => {
    for (const box of boxes) box.checked = Boolean(history.state?.ticked.includes(box.value));
    update(event);
  });
}
