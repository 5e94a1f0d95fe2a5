// The ways to stage a change: edit a cell, fill it from another folder, add a variable, or import a .env file.
// `board` is the page's state; environments.js describes it.

import { dotenvEditor, layoutChooser, variablesOf } from "../secrets/dotenv-editor.js";
import { plainEditor, textEditor, valueEditor } from "../secrets/value-editor.js";
import { button, openDialog, say, tell } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, form, input, select, submitButton, textarea } from "../ui/forms.js";
import { count, link, quiet, table } from "../ui/layout.js";
import { submitByEnter } from "../ui/pairs.js";
import { inTurns } from "../ui/turns.js";
import { DOTENV_ORIGIN, newChange, stage } from "./changes.js";
import { checkReading, checkRights, hasValue, readSlot } from "./comparison.js";
import { importedMembers, membersOf, partOf, partsOf, WHOLE } from "./values.js";

const FAILURES_SHOWN = 50;

export const messageOf = (error) => error.message || "The node did not answer.";
export const cellName = ({ slot, key }) => (key === WHOLE ? slot.name : `${slot.name}#${key}`);

/** Returns the slot's staged value, or else reads its stored one. */
const valueOf = async (board, slot) => board.changes.get(slot.name)?.value ?? readSlot(slot);

async function readParts(board, slot, keys) {
  // Checking first keeps predictable refusals out of the audit trail.
  await checkReading(slot);
  if (slot.deniedRight) throw new Error(`To read ${slot.name}, you need the right ${slot.deniedRight}.`);
  const parts = partsOf(await valueOf(board, slot), keys);
  for (const [key, part] of parts) if (!part) throw new Error(`${cellName({ slot, key })} does not exist.`);
  return parts;
}

export const readCell = async (board, { slot, key }) => (await readParts(board, slot, [key])).get(key);

async function beginChange(board, slot) {
  await checkRights(slot);
  if (slot.whyReadOnly) throw new Error(`${slot.name} cannot be changed. ${slot.whyReadOnly}`);
  return board.changes.get(slot.name) ?? newChange(slot.name, slot.secret, await readSlot(slot));
}

/** Opens a dialog whose `submit` stages changes. The page counts as unsaved meanwhile, so that it outlives the dialog. */
function stagingDialog(board, title, content, submit) {
  const dialog = openDialog(title, (close) =>
    form(content, [submitButton("Stage"), button("Cancel", close), h("small", "Nothing is saved until you review it.")], async () => {
      const after = await submit();
      close();
      await board.afterStaging();
      after?.();
    }),
  );
  dialog.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    dialog.querySelector("form").requestSubmit();
  });
  board.holdFor(dialog);
  return dialog;
}

/** Stages copies of the parts `keys` of an entry from one column to another. With `onlyMissing`, it replaces nothing. */
async function copyParts(board, entry, keys, from, to, onlyMissing) {
  const slot = entry.slots[from];
  const change = await beginChange(board, entry.slots[to]);
  const existing = partsOf(change.value, keys);
  const wanted = keys.filter((key) => !onlyMissing || !existing.get(key));
  if (wanted.length) await stage(board.changes, change, await readParts(board, slot, wanted), { label: board.folders[from], secret: slot.secret });
}

export async function fillCell(board, row, from, to) {
  await copyParts(board, row.entry, [row.key], from, to);
  await board.afterStaging();
  const change = board.changes.get(row.cells[to].slot.name);
  const isStaged = change && (row.key === WHOLE || change.edits.has(row.key));
  say(isStaged ? `Staged the value from ${board.labels[from]}.` : "The values are already equal.");
}

function reportSkipped(errors, nameOf, title) {
  if (!errors.size) return;
  const columns = { Secret: ([item]) => nameOf(item), Reason: ([, error]) => messageOf(error) };
  const more = errors.size > FAILURES_SHOWN && quiet(`And ${errors.size - FAILURES_SHOWN} more.`);
  tell(title, quiet(`${count(errors.size, "secret")} could not be staged. The others are staged.`), table([...errors].slice(0, FAILURES_SHOWN), columns), more);
}

/** Fills the cells of `rows` in column `to`, reading each secret once. */
export async function fillMissing(board, rows, from, to) {
  const groups = Map.groupBy(rows, (row) => row.entry);
  const work = (entry) => copyParts(board, entry, groups.get(entry).map((row) => row.key), from, to, true);
  // Checks made together share requests, and their answers are cached.
  await Promise.all([...groups.keys()].flatMap(({ slots }) => [checkReading(slots[from]), checkRights(slots[to])]));
  const errors = await board.inBulk("Staged", [...groups.keys()], work);
  await board.afterStaging();
  reportSkipped(errors, (entry) => entry.slots[to].name, "Some values were not filled");
}

export async function editCell(board, row, column) {
  const cell = row.cells[column];
  const change = await beginChange(board, cell.slot);
  const old = partOf(change.value, cell.key) ?? { text: "" };
  const isObject = cell.key === WHOLE && membersOf(old);
  const editor = old.isBinary ? plainEditor(old.text, "Value in Base64") : isObject ? valueEditor(old.text, { isMasked: true }) : textEditor(old.text);

  async function submit() {
    const text = old.isBinary ? editor.read().replace(/\s/g, "") : editor.read();
    if (!text && cell.key === WHOLE) throw new Error("The value is empty. Enter the secret's value.");
    if (old.isBinary && (text.length % 4 || !/^[A-Za-z\d+/]+={0,2}$/.test(text))) throw new Error("The value is not Base64.");
    await stage(board.changes, change, new Map([[cell.key, { text, isBinary: old.isBinary, isJSON: old.isJSON }]]));
  }

  const filler = (other, from) =>
    from !== column && hasValue(other) && button(`Fill from ${board.labels[from]}`, () => fillCell(board, row, from, column).then(() => dialog.close()));
  const opener = cell.slot.secret && link("Open the secret", "secrets", cell.slot.name);
  const content = [editor.element, h(".row.spread", h(".row", row.cells.map(filler)), opener)];
  const dialog = stagingDialog(board, `Edit ${cellName(cell)}`, content, submit);
}

function checkedName(text) {
  if (!/^[\w/+=.@-]*[\w+=.@-]$/.test(text)) throw new Error("Enter a name of only letters, digits and / _ + = . @ - that does not end with a slash.");
  return text;
}

export function addVariable(board) {
  const name = input({ required: true, maxlength: 512, placeholder: "DATABASE_URL" });
  const areas = board.folders.map(() => textarea({ rows: 1, onkeydown: submitByEnter }));

  async function submit() {
    const [, secretName, key = WHOLE] = name.value.trim().match(/^([^#]*)(?:#(.*))?$/);
    const entry = await board.entry(checkedName(secretName));
    const filled = entry.slots.map((slot, index) => ({ slot, key, text: areas[index].value })).filter(({ text }) => text);
    if (!filled.length) throw new Error("Enter a value for at least one folder.");
    // Check every folder first, so that a refusal stages nothing.
    for (const each of filled) {
      each.change = await beginChange(board, each.slot);
      if (partOf(each.change.value, key)) throw new Error(`${cellName(each)} exists already. Edit it in the table.`);
      if (each.change.value && !membersOf(each.change.value)) throw new Error(`${each.slot.name} is not a JSON object, so it cannot have members.`);
    }
    for (const { change, text } of filled) await stage(board.changes, change, new Map([[key, { text }]]));
    return board.showStaged;
  }

  const values = areas.map((area, index) => field(`Value in ${board.folders[index]}`, area));
  const hint = "For a member of a JSON secret, write SECRET#member. A folder whose value you leave empty is skipped.";
  stagingDialog(board, "Add a variable", [field("Name", name, hint), values], submit);
}

/** Judges by names like DB_HOST, since values are read only on request. */
function hasSecretPerVariable(board, column) {
  return [...(board.entries?.values() ?? [])].some(({ name, slots }) => slots[column].secret && /^[A-Z][A-Z0-9_]*$/.test(name));
}

export function importDotenv(board) {
  const folder = select(Object.fromEntries(board.folders.map((each, index) => [index, each])));
  const editor = dotenvEditor("", "Variables that the file lacks stay as they are.");
  const name = input({ maxlength: 512, placeholder: "env" });
  const nameField = field("Name of the JSON secret", name, "Inside the folder. It may exist already.");
  const layout = layoutChooser(false, (isSeparate) => (nameField.hidden = isSeparate));
  const suggestLayout = () => layout.choose(hasSecretPerVariable(board, folder.value));
  suggestLayout();
  // Another folder gets its own suggestion only until the user has chosen a layout.
  folder.addEventListener("change", suggestLayout);
  layout.element.addEventListener("click", () => folder.removeEventListener("change", suggestLayout));

  async function put(secretName, partsFor) {
    const change = await beginChange(board, (await board.entry(secretName)).slots[folder.value]);
    await stage(board.changes, change, partsFor(change.value), DOTENV_ORIGIN);
  }

  async function submit() {
    const variables = variablesOf(editor.read());
    const column = folder.value;
    const work = async (key) => {
      if (!variables.get(key)) throw new Error("It is empty, and a secret has at least one character.");
      await put(key, () => new Map([[WHOLE, { text: variables.get(key) }]]));
    };
    let errors = new Map();
    if (layout.isSeparate()) errors = await inTurns(variables.keys(), work, () => dialog.open);
    else await put(checkedName(name.value.trim()), (value) => importedMembers(value, variables));
    if (errors.size === variables.size) throw errors.values().next().value;
    return async () => {
      await board.showStaged();
      if (!board.changes.size && !errors.size) say("The folder has these values already.");
      reportSkipped(errors, (key) => board.folders[column] + key, "Some variables were left out");
    };
  }

  const dialog = stagingDialog(board, "Import a .env file", [field("Into the folder", folder), editor.element, layout.element, nameField], submit);
}
