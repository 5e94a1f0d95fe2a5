// Marks the controls that the caller lacks permission for, which frame.css hides.

import { missingRight } from "../api/rights.js";
import { h } from "./dom.js";

/**
 * Hides the control if the caller lacks a permission. A form says instead why it cannot be sent. `needs` is optional,
 * and has the format that `missingRight` takes.
 */
export function guarded(control, needs) {
  if (!needs) return control;
  control.dataset.checking = "";
  missingRight(needs).then((action) => {
    delete control.dataset.checking;
    if (!action) return;
    control.dataset.lacks = action;
    if (control.type !== "submit") return;
    // The Enter key would still submit a form whose button is only hidden.
    control.disabled = true;
    control.after(h("small", `“${control.textContent}” needs the right ${action}.`));
  });
  return control;
}

/** Returns a note that appears only if the caller lacks a permission. `textFor` receives the action. */
export function noteIfLacking(needs, textFor) {
  const note = h("small", { hidden: true });
  missingRight(needs).then((action) => action && Object.assign(note, { hidden: false, textContent: textFor(action) }));
  return note;
}
