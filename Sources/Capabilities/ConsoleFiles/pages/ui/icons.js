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
  open: "M5 11l6-6M6 4.75h5.25V10",
  add: "M8 3v10M3 8h10",
  lock: "M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5",
  rotates: "M13.5 8a5.5 5.5 0 1 1-2-4.2M12 1v3H9",
  home: "M2.5 7L8 2l5.5 5v6.5h-3.75v-4h-3.5v4H2.5z",
  folder: "M1.5 3h4.5l1.75 2h6.75v8h-13z",
  columns: "M1.5 2.5h13v11h-13zM5.8 2.5v11M10.2 2.5v11",
  sliders: "M2 4.5h6.5M12 4.5h2M2 11.5h2M7.5 11.5H14M8.5 4.5a1.75 1.75 0 1 0 3.5 0 1.75 1.75 0 0 0-3.5 0M4 11.5a1.75 1.75 0 1 0 3.5 0 1.75 1.75 0 0 0-3.5 0",
  people: "M3.5 5a2.5 2.5 0 1 0 5 0 2.5 2.5 0 0 0-5 0M1.5 13.5a4.5 4 0 0 1 9 0M10.75 2.75a2.5 2.5 0 0 1 0 4.5M12.25 10a4 4 0 0 1 2.25 3.5",
  inbox: "M1.5 9l2-6h9l2 6v4h-13zM1.5 9H5l1 1.75h4L11 9h3.5",
  record: "M3 1.5h10v13H3zM5.5 5h5M5.5 8h5M5.5 11h3",
  key: "M2 11a3 3 0 1 0 6 0 3 3 0 0 0-6 0M7.2 8.8L13.5 2.5M11.75 4.25L14 6.5M9.75 6.25l1.5 1.5",
  servers: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h1M4.5 11.25h1",
};

export const icon = (name) => svg("svg.icon", { viewBox: "0 0 16 16", "aria-hidden": "true" }, svg("path", { d: PATHS[name] }));

/** Like `button`, but shows an icon, with `label` as the tooltip. `options.of` is required. */
export function iconButton(name, label, action, options) {
  const element = button(label, action, { ...options, tone: "icon-button", title: label });
  fill(element, icon(name));
  return element;
}
