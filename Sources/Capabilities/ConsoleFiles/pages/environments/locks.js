// Says in a column's head that the caller cannot read or change its values, and offers to request them.

import { requestName } from "../requests/names.js";
import { matchesPattern } from "../requests/patterns.js";
import { button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { icon, iconButton } from "../ui/icons.js";
import { link } from "../ui/layout.js";
import { hasValue } from "./comparison.js";
import { WHOM_TO_ASK } from "./creation-rights.js";
import { WHOLE } from "./values.js";

/**
 * @typedef {{ state: string, key: string, slot: { name: string, isChecked?: boolean } }} Cell
 * @typedef {{ RequestId: string, Pattern?: string }} Request
 * @typedef {{ folders: string[], patterns: string[], requests: Request[], columns: { isWritable: boolean }[] }} Board
 */

/** @param {Cell} cell */
export const isLocked = ({ state }) => state === "hidden" || state === "denied";

/**
 * Whether the caller is known to be able to read a cell. Rights are checked only for rows that have been on display.
 * @param {Cell} cell
 */
const isReadable = (cell) => hasValue(cell) && cell.slot.isChecked;

/** @type {(request: Request, name: string) => boolean} */
const covers = ({ Pattern }, name) => Pattern !== undefined && matchesPattern(Pattern, name);

/** @type {(board: Board, name: string) => boolean} */
const isRequested = (board, name) => board.requests.some((request) => covers(request, name));

/** @type {(board: Board, name: string) => boolean} */
const isRequestable = (board, name) =>
  !isRequested(board, name) && board.patterns.some((pattern) => matchesPattern(pattern, name));

/**
 * Returns what to request for several locked names: their folder if a grant covers it, or else a grant's pattern.
 * @param {Board} board
 * @param {string} folder
 * @param {string[]} names
 */
function patternFor({ patterns }, folder, names) {
  const whole = `${folder}*`;
  if (patterns.some((pattern) => pattern.endsWith("*") && matchesPattern(pattern, whole))) return whole;
  return patterns.find((pattern) => matchesPattern(pattern, names[0]));
}

/**
 * Renders the notice for a column's head, or returns undefined if the caller can read and change its cells.
 * @param {Board} board
 * @param {number} column
 * @param {{ cells: Cell[] }[]} rows
 */
export function lockNotice(board, column, rows) {
  const cells = rows.map((row) => row.cells[column]);
  const names = [...new Set(cells.filter(isLocked).map((cell) => cell.slot.name))];
  const folder = board.folders[column];
  const title = `${WHOM_TO_ASK} ${folder}*.`;
  if (!names.length) return board.columns[column].isWritable ? undefined : h("small.read-only", { title }, "Read-only");
  const waiting = board.requests.filter((request) => names.some((name) => covers(request, name)));
  const requestable = names.filter((name) => isRequestable(board, name));
  const request = () => requestName(requestable.length > 1 ? patternFor(board, folder, requestable) : requestable[0]);
  const options = { tone: "plain", of: `to ${folder}` };
  return h(
    ".column-lock",
    h("span.locked", icon("lock"), cells.some(isReadable) ? "Partly locked" : "Locked"),
    waiting.length === 1 && link("Your request waits", "requests", waiting[0].RequestId),
    waiting.length > 1 && link(`Your ${waiting.length} requests wait`, "requests"),
    requestable.length > 0 && button(waiting.length ? "Request more" : "Request access", request, options),
  );
}

/**
 * Returns the button that requests only this cell's secret, or a mark if a request for exactly that secret waits.
 * @param {Board} board
 * @param {Cell} cell
 */
export function requestControl(board, cell) {
  const { name } = cell.slot;
  if (cell.key !== WHOLE || !isLocked(cell)) return undefined;
  if (board.requests.some(({ Pattern }) => Pattern === name)) return h("small.requested", "Requested");
  return isRequestable(board, name) && iconButton("key", "Request", () => requestName(name), { of: name });
}
