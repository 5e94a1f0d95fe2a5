// Says in the review what production will still lack, or will share, once the staged changes are saved.

import { h, notice } from "../ui/dom.js";
import { buildRows, isAbsent } from "./comparison.js";
import { nameOf } from "./settings.js";
import { isProduction } from "./stages.js";
import { WHOLE } from "./values.js";

/** @typedef {import("./gaps.js").Row} Row */

const NAMES_SHOWN = 20;

/** @param {Row[]} rows */
export function namesOf(rows) {
  const more = rows.length > NAMES_SHOWN ? ` and ${rows.length - NAMES_SHOWN} more` : "";
  return rows.slice(0, NAMES_SHOWN).map(nameOf).join(", ") + more;
}

/** @param {import("./gaps.js").Board} board */
export function reviewNotes({ folders, entries, changes }) {
  /** @type {Row[]} */
  const secrets = buildRows(entries, changes);
  const rows = secrets.flatMap((row) => [row, ...(row.members ?? [])]);
  const shared = rows.filter(({ cells }) => cells.some((cell) => cell.isShared && cell.isStaged));

  /** @type {(folder: string, column: number) => unknown} */
  function gapNotice(folder, column) {
    if (!isProduction(folder) || !rows.some(({ cells }) => cells[column].isStaged)) return undefined;
    // A missing secret stands for its members.
    const isOwnGap = (/** @type {Row} */ { key, cells }) =>
      key === WHOLE || cells[column].slot.exists || changes.has(cells[column].slot.name);
    const gaps = rows.filter((row) => isAbsent(row.cells[column]) && isOwnGap(row));
    return gaps.length > 0 && notice("", `${folder} will still lack ${namesOf(gaps)}.`);
  }

  const advice = h("p", "Everybody who can read the other environment would know it. A new value is safer.");
  return [
    shared.length > 0 && notice("warn", `Production will share the value of ${namesOf(shared)}.`, advice),
    folders.map(gapNotice),
  ];
}
