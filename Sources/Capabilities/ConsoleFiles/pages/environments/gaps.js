// Fills the gaps of a column from its neighbour. For production it offers new values before the neighbour's credentials.

import { generator } from "../secrets/generator.js";
import { button } from "../ui/actions.js";
import { breakable, fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, textarea, typeInto } from "../ui/forms.js";
import { count, quiet } from "../ui/layout.js";
import { submitByEnter } from "../ui/pairs.js";
import { stage } from "./changes.js";
import { hasValue } from "./comparison.js";
import { fillMissing, mayBeCredential, sharingNotice } from "./copying.js";
import { beginChange, stagingDialog } from "./editing.js";
import { entersProduction, leavesProduction } from "./stages.js";
import { WHOLE } from "./values.js";

/**
 * @typedef {{ name: string, state: string, whyReadOnly?: string }} Slot
 * @typedef {{ entry: { name: string }, key: string, cells: { state: string, slot: Slot }[], members?: Row[] }} Row
 * @typedef {{ folders: string[], labels: string[], changes: Map<string, object>, afterStaging: () => Promise<void> }} Board
 */

const SETTINGS_NAMED = 5;

/** @param {Row} row */
const nameOf = ({ entry, key }) => (key === WHOLE ? entry.name : `${entry.name}#${key}`);

/**
 * Opens the dialog that asks for a new value for each credential, and copies the settings.
 * @param {Board} board
 * @param {Row[]} gaps
 * @param {number} from
 * @param {number} to
 */
function askForValues(board, gaps, from, to) {
  // A JSON secret with a credential is filled member by member, so that its settings can still be copied.
  const variables = gaps.flatMap((row) => {
    const members = (row.members ?? []).filter(({ cells }) => hasValue(cells[from]));
    return members.length && mayBeCredential(row, from) ? members : [row];
  });
  const settings = variables.filter((row) => !mayBeCredential(row, from));
  const credentials = variables
    .filter((row) => mayBeCredential(row, from))
    .map((row) => ({
      row,
      area: /** @type {HTMLTextAreaElement} */ (textarea({ rows: 1, onkeydown: submitByEnter })),
    }));
  const passwords = generator();
  const warning = h("div", { role: "alert" });
  const copiesSettings = /** @type {HTMLInputElement} */ (checkbox({ checked: true }));
  const copiesRest = /** @type {HTMLInputElement} */ (checkbox({}));
  copiesRest.onchange = () => fill(warning, copiesRest.checked && sharingNotice(board.folders[from]));

  async function submit() {
    const typed = credentials.filter(({ area }) => area.value);
    const rest = credentials.filter(({ area }) => !area.value).map(({ row }) => row);
    const copied = [...(copiesSettings.checked ? settings : []), ...(copiesRest.checked ? rest : [])];
    if (!typed.length && !copied.length) throw new Error("Nothing is filled. Enter or generate a value.");
    try {
      for (const { row, area } of typed) {
        const change = await beginChange(board, row.cells[to].slot);
        await stage(board.changes, change, new Map([[row.key, { text: area.value }]]), undefined);
      }
    } catch (error) {
      // The earlier values are staged, so the page must show them.
      await board.afterStaging();
      throw error;
    }
    return () => fillMissing(board, copied, from, to);
  }

  const fields = credentials.map(({ row, area }) => {
    const generate = passwords.button((/** @type {string} */ text) => typeInto(area, text), nameOf(row));
    return h(".new-value", field(breakable(nameOf(row)), area, undefined), generate);
  });
  const isUnread = credentials.some(({ row }) => row.cells[from].state === "unread");
  const about = quiet(
    "Production needs credentials of its own. Enter or generate a new value for each.",
    isUnread && " Values that you have not compared count as credentials.",
  );
  const names = settings.slice(0, SETTINGS_NAMED).map(nameOf).join(", ") + (settings[SETTINGS_NAMED] ? ", …" : "");
  const source = board.labels[from];
  const choices = h(
    ".stack.copy-targets",
    settings.length > 0 &&
      checkField(
        h("span", `Copy ${count(settings.length, "setting")} from ${source}`, h("small", names)),
        copiesSettings,
      ),
    checkField(`Copy from ${source} where I enter no value`, copiesRest),
  );
  const title = `Fill ${count(gaps.length, "gap")} in ${board.folders[to]}`;
  stagingDialog(board, title, [about, fields, passwords.element, choices, warning], submit);
}

/**
 * Returns the button for a column's head that fills its gaps among `rows`, or undefined if it has none to offer.
 * @param {Board} board
 * @param {number} to
 * @param {Row[]} rows
 */
export function fillButton(board, to, rows) {
  const from = to ? to - 1 : 1;
  const [source, target] = [board.folders[from], board.folders[to]];
  // Values leave production only one at a time.
  if (!source || leavesProduction(source, target)) return undefined;
  const gaps = rows.filter(({ cells, key }) => {
    const { state, slot } = cells[to];
    const isOwnGap = key === WHOLE || slot.state === "present" || board.changes.has(slot.name);
    return ["missing", "empty"].includes(state) && isOwnGap && !slot.whyReadOnly && hasValue(cells[from]);
  });
  if (!gaps.length) return undefined;
  const label = `Fill ${count(gaps.length, "gap")}`;
  const needsValues = entersProduction(source, target) && gaps.some((row) => mayBeCredential(row, from));
  const options = { tone: "plain", of: `${needsValues ? "in" : "into"} ${target}` };
  if (needsValues) return button(`${label}…`, () => askForValues(board, gaps, from, to), options);
  return button(`${label} from ${board.labels[from]}`, () => fillMissing(board, gaps, from, to), options);
}
