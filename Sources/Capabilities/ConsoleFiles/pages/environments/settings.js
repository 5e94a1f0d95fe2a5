// The part of the Fill dialog that copies settings. Each can be seen, changed and left out.

import { typedText } from "../secrets/value-doubts.js";
import { button } from "../ui/actions.js";
import { breakable, fill, h } from "../ui/dom.js";
import { checkbox, checkField, textarea, withLineEnds } from "../ui/forms.js";
import { count } from "../ui/layout.js";
import { submitByEnter } from "../ui/pairs.js";
import { inTurns } from "../ui/turns.js";
import { messageOf, readParts } from "./editing.js";
import { WHOLE } from "./values.js";

/**
 * @typedef {import("../ui/doubts.js").Doubts} Doubts
 * @typedef {import("./gaps.js").Row} Row
 * @typedef {{ text: string, isJSON?: boolean, isBinary?: boolean }} Part
 * @typedef {ReturnType<typeof newSetting>} Setting
 */

/** @param {Row} row */
export const nameOf = ({ entry, key }) => (key === WHOLE ? entry.name : `${entry.name}#${key}`);

/**
 * @param {Row} row
 * @param {boolean} isChosen
 */
function newSetting(row, isChosen) {
  const name = nameOf(row);
  const box = /** @type {HTMLInputElement} */ (checkbox({ checked: isChosen, "aria-label": `Fill ${name}` }));
  const attributes = { rows: 1, "aria-label": `Value of ${name}`, onkeydown: submitByEnter };
  const area = /** @type {HTMLTextAreaElement} */ (textarea(attributes));
  const place = h(".stack", h("small", "Reading…"));
  /** @type {Part | undefined} */
  let source;
  let untouched = "";
  area.oninput = () => (box.checked = Boolean(area.value));

  /** @param {Part} part */
  function show(part) {
    source = part;
    area.value = part.text;
    area.readOnly = Boolean(part.isBinary);
    untouched = area.value;
    fill(place, area);
  }

  /**
   * Returns the part that the user typed, or undefined if the setting is copied as it is.
   * @param {Doubts} doubts
   */
  function typed(doubts) {
    if (area.value === untouched) return undefined;
    const text = typedText(withLineEnds(area.value, source?.text), doubts, name, source?.text);
    if (!text && row.key === WHOLE) throw new Error(`${name} is empty. Enter a value, or untick it.`);
    return { text, isJSON: source?.isJSON };
  }

  return { row, box, place, show, typed, element: h(".setting", checkField(breakable(name), box), place) };
}

/**
 * Settings that usually differ between environments are shown at once, and are filled only if ticked or changed. The
 * others are named, and are read and shown on request.
 * @param {import("./gaps.js").Board} board
 * @param {number} from
 */
export function settingsChooser(board, from) {
  /** @type {Setting[][]} */
  const [specific, common] = [[], []];
  const [specificList, commonList] = [h(".stack.settings"), h(".stack.settings", { hidden: true })];
  const [label, names] = [h("span"), h("small")];
  const all = /** @type {HTMLInputElement} */ (checkbox({ checked: true }));
  all.oninput = () => {
    for (const { box } of common) box.checked = all.checked;
  };
  const opener = button("Show and change them", open, { tone: "plain" });
  const advice = `These settings usually differ in production. Change each, or tick it to keep the value of ${board.labels[from]}.`;
  const specificPart = h(".stack", h("p.quiet", advice), specificList);
  const commonPart = h(".stack.copy-targets", checkField(h("span", label, names), all), h(".row", opener), commonList);

  /** @param {Setting[]} settings */
  function read(settings) {
    /** @param {Setting[]} group the settings of one secret */
    async function readGroup(group) {
      try {
        const keys = group.map(({ row }) => row.key);
        const parts = await readParts(board, group[0].row.cells[from].slot, keys);
        for (const { row, show } of group) show(/** @type {Part} */ (parts.get(row.key)));
      } catch (error) {
        for (const { place } of group) fill(place, h("small", `The value could not be read. ${messageOf(error)}`));
      }
    }
    const groups = new Map(settings.map(({ row }) => [row.entry, /** @type {Setting[]} */ ([])]));
    for (const setting of settings) groups.get(setting.row.entry)?.push(setting);
    return inTurns(groups.values(), readGroup, () => !element.closest("dialog:not([open])"));
  }

  async function open() {
    [commonList.hidden, names.hidden] = [false, true];
    common[0].box.focus();
    opener.parentElement?.remove();
    await read(common);
  }

  function draw() {
    const chosen = common.filter(({ box }) => box.checked).length;
    all.checked = chosen > 0;
    all.indeterminate = chosen > 0 && chosen < common.length;
    fill(label, `Copy ${count(chosen || common.length, "setting")} from ${board.labels[from]}`);
    fill(names, common.map(({ row }) => nameOf(row)).join(", "));
    [specificPart.hidden, commonPart.hidden] = [!specific.length, !common.length];
  }

  /** @param {Row[]} rows */
  function add(rows) {
    const isSpecific = (/** @type {Row} */ row) => Boolean(row.cells[from].isSpecific);
    const added = rows.map((row) => newSetting(row, !isSpecific(row) && (all.checked || !common.length)));
    for (const setting of added) {
      (isSpecific(setting.row) ? specific : common).push(setting);
      (isSpecific(setting.row) ? specificList : commonList).append(setting.element);
    }
    draw();
    read(added.filter(({ row }) => isSpecific(row) || !commonList.hidden));
    return added.map(({ row, box }) => (isSpecific(row) ? box : all));
  }

  const element = h(".stack.fill-settings", { oninput: draw }, specificPart, commonPart);
  /** @param {boolean} isChosen */
  const where = (isChosen) => [...specific, ...common].filter(({ box }) => box.checked === isChosen);
  return {
    element,
    /** Adds settings, and returns the checkbox of each. */
    add,
    /** Returns the settings to fill. One without a `part` is copied. */
    chosen: (/** @type {Doubts} */ doubts) => where(true).map(({ row, typed }) => ({ row, part: typed(doubts) })),
    leftOut: () => where(false).map(({ row }) => row),
  };
}
