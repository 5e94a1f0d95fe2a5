// The notices above an application's table, which lead from a new application or environment to a working one.

import { button } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { link } from "../ui/layout.js";
import { applicationTitle } from "./application-tabs.js";
import { queryOf } from "./applications.js";
import { sourceColumn } from "./gaps.js";

/**
 * @typedef {import("./gaps.js").Slot} Slot
 * @typedef {object} Board
 * @property {string[]} folders
 * @property {string[]} labels
 * @property {Map<string, object>} changes
 * @property {Map<string, { slots: Slot[] }>} entries
 * @property {{ folder: string, isApplication?: boolean, leftOut?: string[] }} [added] what was last added on this page
 */

const NAMES_SHOWN = 10;

/** @param {string[]} names */
function leftOutText(names) {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
  return `Left out, because a secret cannot be empty: ${names.slice(0, NAMES_SHOWN).join(", ")}${more}. Use Add variable when you have a value. If the application needs one to be empty, set ${names[0]}= in its own environment.`;
}

/**
 * @param {Board} board
 * @param {number} column
 */
function emptyColumnNotice(board, column) {
  const advice =
    sourceColumn(board, column) === undefined
      ? "Import a .env file, or add each value in its cell. The console fills a column only from one that you can read, and copies production's values only one at a time."
      : "Fill its gaps with the button in the column's head, import a .env file, or add each value in its cell.";
  return notice("", `${board.labels[column]} has no secret yet, and is kept once you save one.`, h("p", advice));
}

/**
 * Returns the notice for what was last added, or undefined if there is nothing to say.
 * @param {Board} board
 * @param {() => unknown} addEnvironment
 */
export function nextSteps(board, addEnvironment) {
  const { folder = "", isApplication, leftOut = [] } = board.added ?? {};
  const column = board.folders.indexOf(folder);
  if (column < 0) return undefined;
  const slots = [...board.entries.values()].map((entry) => entry.slots[column]);
  const hasValue = (/** @type {Slot} */ slot) => slot.exists || board.changes.has(slot.name);
  if (!slots.some(hasValue)) return isApplication ? undefined : emptyColumnNotice(board, column);

  const title = isApplication ? applicationTitle([folder]) : board.labels[column];
  const lacking = leftOut.filter((name) => !slots.some((slot) => slot.name === folder + name && hasValue(slot)));
  const omissions = lacking.length > 0 && h("p", leftOutText(lacking));
  if (!slots.some((slot) => slot.exists)) {
    return (
      isApplication &&
      notice(
        omissions ? "warn" : "",
        `${title} is not saved yet.`,
        h("p", "Check its variables, then choose Review and save."),
        omissions,
      )
    );
  }
  const token = link("Create a token", "environments", "access", queryOf(board.folders));
  const steps = h(
    ".row",
    isApplication && button("Add another environment", addEnvironment),
    h("span", token, " with which the application reads its secrets."),
  );
  return notice("", `${title} is saved.`, omissions, steps);
}

/**
 * Names the application's environments that have no column, or returns undefined.
 * @param {Board} board
 * @param {{ folder: string, label: string }[]} environments
 */
export function hiddenColumnsNote(board, environments) {
  const hidden = environments.filter(({ folder }) => !board.folders.includes(folder));
  return (
    hidden.length > 0 &&
    h("small", `Not shown: ${hidden.map(({ label }) => label).join(", ")}. Use Choose folders to change the columns.`)
  );
}
