// Disables controls that the caller lacks permission for. They stay in the tab order, so keyboard users can also find
// out why. For a restricted caller, frame.css hides them instead.

import { missingRight } from "../api/rights.js";
import { say } from "./toast.js";

/**
 * Disables the control if the caller lacks a permission. `needs` is optional, and has the format that `missingRight`
 * takes.
 */
export function guarded(control, needs) {
  if (!needs) return control;
  control.dataset.checking = "";
  missingRight(needs).then((action) => {
    delete control.dataset.checking;
    if (!action) return;
    control.ariaDisabled = "true";
    control.title = control.dataset.lacks = `You need the right ${action}.`;
  });
  return control;
}

function explain(event) {
  const control = event.target.closest?.("[data-lacks]");
  if (!control) return;
  event.preventDefault();
  event.stopPropagation();
  say(control.dataset.lacks);
}

for (const type of ["click", "focusin"]) addEventListener(type, explain, { capture: true });
