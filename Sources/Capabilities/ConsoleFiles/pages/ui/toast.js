// The toast: a single status line at the bottom of the window.

import { fill, h } from "./dom.js";

export const toast = h("p.toast", { role: "status" });

/**
 * Shows a message. It goes inside the topmost open dialog, since behind one it would be neither visible nor announced.
 */
export function say(message) {
  const place = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body;
  if (toast.parentNode !== place) place.append(toast);
  fill(toast, message);
}

// A message stays until the user's next input, however long reading it or loading the next page takes.
for (const type of ["keydown", "pointerdown", "wheel"]) addEventListener(type, () => fill(toast), { capture: true });
