// Icons, and the buttons that show only an icon.

import { button } from "./actions.js";
import { fill, svg } from "./dom.js";

const EYE = "M1 8s2.5-4.5 7-4.5S15 8 15 8s-2.5 4.5-7 4.5S1 8 1 8zM6 8a2 2 0 1 0 4 0 2 2 0 0 0-4 0";
const PATHS = {
  reveal: EYE,
  hide: `${EYE}M2.5 13.5l11-11`,
  copy: "M5.5 5.5h8v8h-8zM10.5 3.5v-1h-8v8h1",
  edit: "M2.5 13.5l.7-3.2 7.8-7.8 2.5 2.5-7.8 7.8zM9.5 4l2.5 2.5",
  undo: "M5.5 2.5l-3 3 3 3M2.5 5.5h7a4 4 0 0 1 0 8H6",
  add: "M8 3v10M3 8h10",
  lock: "M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5",
  rotates: "M13.5 8a5.5 5.5 0 1 1-2-4.2M12 1v3H9",
};

export const icon = (name) => svg("svg.icon", { viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: PATHS[name] }));

/** Like `button`, but shows an icon, with `label` as the tooltip. `options.of` is required. */
export function iconButton(name, label, action, options) {
  const element = button(label, action, { ...options, tone: "icon-button", title: label });
  fill(element, icon(name));
  return element;
}
