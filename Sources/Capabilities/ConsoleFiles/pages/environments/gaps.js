// Fills the gaps of a column from a neighbour. Where the column may be production, it offers new values before the
// neighbour's credentials.

import { generator } from "../secrets/generator.js";
import { typedText } from "../secrets/value-doubts.js";
import { button } from "../ui/actions.js";
import { breakable, fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, textarea, typeInto } from "../ui/forms.js";
import { count, quiet } from "../ui/layout.js";
import { submitByEnter } from "../ui/pairs.js";
import { stage } from "./changes.js";
import { buildRows, hasValue } from "./comparison.js";
import { fillMissing, mayBeCredential, sharingNotice } from "./copying.js";
import { beginChange, stagingDialog } from "./editing.js";
import { namesOf } from "./review-notes.js";
import { nameOf, settingsChooser } from "./settings.js";
import { isProduction, leavesProduction, mayEnterProduction } from "./stages.js";
import { WHOLE } from "./values.js";

/**
 * @typedef {{ name: string, state: string, exists: boolean, isChecked?: boolean, deniedRight?: string, whyReadOnly?: string }} Slot
 * @typedef {"isStaged" | "isShared" | "isSpecific" | "isStructured"} Flag
 * @typedef {{ state: string, slot: Slot } & Partial<Record<Flag, boolean>>} Cell
 * @typedef {{ entry: { name: string }, key: string, cells: Cell[], members?: Row[] }} Row
 * @typedef {object} Board
 * @property {string[]} folders
 * @property {string[]} labels
 * @property {Map<string, object>} changes
 * @property {Map<string, { slots: Slot[] }>} entries
 * @property {() => Promise<void>} afterStaging
 * @property {(entries: object[]) => Promise<void>} compare
 */

/**
 * Whether a row, or one of its members, should not be copied to production unasked.
 * @param {Row} row
 * @param {number} from
 */
const needsOwnValue = (row, from) =>
  mayBeCredential(row, from) || [row, ...(row.members ?? [])].some(({ cells }) => cells[from].isSpecific);

/**
 * Splits a JSON secret into its members if one needs its own value, so that the others can still be copied.
 * @param {Row} row
 * @param {number} from
 */
function variablesOf(row, from) {
  const members = (row.members ?? []).filter(({ cells }) => hasValue(cells[from]));
  return members.length && needsOwnValue(row, from) ? members : [row];
}

/**
 * Reads a row's values, and returns the row as it is now known.
 * @param {Board} board
 * @param {Row} row
 * @param {number} from
 * @returns {Promise<Row>}
 */
async function comparedRow(board, { entry }, from) {
  await board.compare([entry]);
  const [row] = buildRows(new Map([[entry.name, entry]]), board.changes);
  if (row.cells[from].state === "known") return row;
  throw new Error(`${row.cells[from].slot.name} could not be read. Enter a value, or try again.`);
}

/**
 * Opens the dialog that asks for a new value for each credential, and offers to copy the settings.
 * @param {Board} board
 * @param {Row[]} gaps
 * @param {number} from
 * @param {number} to
 */
function askForValues(board, gaps, from, to) {
  const target = board.folders[to];
  const settings = settingsChooser(board, from);
  /** @type {{ row: Row, area: HTMLTextAreaElement }[]} */
  let credentials = [];
  const passwords = generator();
  const warning = h("div", { role: "alert" });
  const missing = h("p.quiet.stay-missing");
  const copiesRest = /** @type {HTMLInputElement} */ (checkbox({}));
  const restChoice = checkField(`Copy from ${board.labels[from]} where I enter no value`, copiesRest);
  copiesRest.onchange = () => fill(warning, copiesRest.checked && sharingNotice(board.folders[from], [target]));

  const blankRows = () => credentials.filter(({ area }) => !area.value).map(({ row }) => row);

  function draw() {
    const rows = [...(copiesRest.checked ? [] : blankRows()), ...settings.leftOut()];
    fill(missing, rows.length > 0 && `Still missing after this: ${namesOf(rows)}.`);
    restChoice.hidden = about.hidden = !credentials.length;
    passwords.element.hidden = credentials.every(({ row }) => row.cells[from].isStructured);
  }

  /**
   * Adds the variables of `rows` to the settings or the credentials. Returns the `lines` of the credentials, and the
   * `boxes` of the settings.
   * @param {Row[]} rows
   */
  function addVariables(rows) {
    const variables = rows.flatMap((row) => variablesOf(row, from));
    const boxes = settings.add(variables.filter((row) => !mayBeCredential(row, from)));
    const lines = variables.filter((row) => mayBeCredential(row, from)).map(addCredential);
    draw();
    return { lines, boxes };
  }

  /** @param {Row} row */
  function addCredential(row) {
    const area = /** @type {HTMLTextAreaElement} */ (textarea({ rows: 1, onkeydown: submitByEnter }));
    credentials.push({ row, area });

    async function compare() {
      const compared = await comparedRow(board, row, from);
      // Comparing replaces the field, so a field with input stays.
      if (area.value) return comparer.remove();
      credentials = credentials.filter((each) => each.row !== row);
      const { lines, boxes } = addVariables([compared]);
      line.replaceWith(...lines);
      (lines[0]?.querySelector("button") ?? lines[0]?.querySelector("textarea") ?? boxes[0]).focus();
    }

    const options = { tone: "", of: nameOf(row) };
    // An unread value may be a setting or a whole JSON application, which a password must not replace.
    const comparer = button("Compare first", compare, options);
    const generate = passwords.button((/** @type {string} */ text) => typeInto(area, text), nameOf(row));
    const isUnread = row.cells[from].state === "unread";
    const line = h(
      ".new-value",
      field(breakable(nameOf(row)), area, undefined),
      isUnread ? comparer : !row.cells[from].isStructured && generate,
    );
    return line;
  }

  /** @param {import("../ui/doubts.js").Doubts} doubts */
  async function submit(doubts) {
    for (const { row, area } of credentials) area.value = typedText(area.value, doubts, nameOf(row));
    const chosen = settings.chosen(doubts);
    doubts.refuse();
    const typed = [
      ...credentials.filter(({ area }) => area.value).map(({ row, area }) => ({ row, part: { text: area.value } })),
      ...chosen.filter(({ part }) => part),
    ];
    const copied = [
      ...chosen.filter(({ part }) => !part).map(({ row }) => row),
      ...(copiesRest.checked ? blankRows() : []),
    ];
    if (!typed.length && !copied.length) throw new Error("Nothing is filled. Enter a value, or tick a setting.");
    try {
      for (const { row, part } of typed) {
        const change = await beginChange(board, row.cells[to].slot);
        await stage(board.changes, change, new Map([[row.key, part]]), undefined);
      }
    } catch (error) {
      // The earlier values are staged, so the page must show them.
      await board.afterStaging();
      throw error;
    }
    return () => fillMissing(board, copied, from, to);
  }

  const isUnread = gaps.some((row) => row.cells[from].state === "unread");
  const about = quiet(
    !isProduction(target) && "The console cannot tell whether one of these folders is production. ",
    "Production needs credentials of its own. Enter or generate a new value for each.",
    isUnread && " A value counts as a credential until you compare it, which counts as reading.",
  );
  const { lines } = addVariables(gaps);
  const content = [about, lines, passwords.element, restChoice, warning, settings.element, missing];
  const title = `Fill ${count(gaps.length, "gap")} in ${target}`;
  stagingDialog(board, title, h(".stack.fill-gaps", { oninput: draw }, content), submit);
}

/**
 * Returns the column from which to fill column `to`: the nearest earlier one with values that the caller can read, or
 * else the nearest later one.
 * @param {Pick<Board, "folders" | "changes" | "entries">} board
 * @param {number} to
 */
export function sourceColumn({ folders, changes, entries }, to) {
  /** @param {Slot} slot */
  const isReadable = (slot) =>
    changes.has(slot.name) || (slot.state === "present" && slot.isChecked && !slot.deniedRight);
  const columns = [...folders.keys()];
  // Values leave production only one at a time.
  const candidates = [...columns.slice(0, to).reverse(), ...columns.slice(to + 1)].filter(
    (from) => !leavesProduction(folders[from], folders[to]),
  );
  return candidates.find((from) => [...entries.values()].some(({ slots }) => isReadable(slots[from])));
}

/**
 * Returns the button for a column's head that fills its gaps among `rows`, or undefined if it has none to offer.
 * @param {Board} board
 * @param {number} to
 * @param {Row[]} rows
 */
export function fillButton(board, to, rows) {
  const from = sourceColumn(board, to);
  if (from === undefined) return undefined;
  const [source, target] = [board.folders[from], board.folders[to]];
  const gaps = rows.filter(({ cells, key }) => {
    const { state, slot } = cells[to];
    const isOwnGap = key === WHOLE || slot.state === "present" || board.changes.has(slot.name);
    return ["missing", "empty"].includes(state) && isOwnGap && !slot.whyReadOnly && hasValue(cells[from]);
  });
  if (!gaps.length) return undefined;
  const label = `Fill ${count(gaps.length, "gap")}`;
  const needsValues =
    mayEnterProduction(source, target) && (isProduction(target) || gaps.some((row) => needsOwnValue(row, from)));
  const options = { tone: "plain", of: `${needsValues ? "in" : "into"} ${target}` };
  if (needsValues) return button(`${label}…`, () => askForValues(board, gaps, from, to), options);
  return button(`${label} from ${board.labels[from]}`, () => fillMissing(board, gaps, from, to), options);
}
