// Stages typed changes: edit a cell, add a variable, or import a .env file.
// `board` is the page's state; board.js describes it.

import { dotenvEditor, layoutChooser, variablesOf } from "../secrets/dotenv-editor.js";
import { doubtName, typedText } from "../secrets/value-doubts.js";
import { base64Editor, textEditor, valueEditor } from "../secrets/value-editor.js";
import { button, openDialog, say, tell } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, form, input, select, submitButton, textarea } from "../ui/forms.js";
import { count, link, quiet, table } from "../ui/layout.js";
import { submitByEnter } from "../ui/pairs.js";
import { inTurns } from "../ui/turns.js";
import { DOTENV_ORIGIN, newChange, stage } from "./changes.js";
import { checkReading, checkRights, readSlot } from "./comparison.js";
import { importedMembers, membersOf, partOf, partsOf, WHOLE } from "./values.js";

const FAILURES_SHOWN = 50;

export const messageOf = (error) => error.message || "The node did not answer.";
export const cellName = ({ slot, key }) => (key === WHOLE ? slot.name : `${slot.name}#${key}`);

/** Returns the slot's staged value, or else reads its stored one. */
const valueOf = async (board, slot) => board.changes.get(slot.name)?.value ?? readSlot(slot);

export async function readParts(board, slot, keys) {
  // Checking first keeps predictable refusals out of the audit trail.
  await checkReading(slot);
  if (slot.deniedRight) throw new Error(`To read ${slot.name}, you need the right ${slot.deniedRight}.`);
  const parts = partsOf(await valueOf(board, slot), keys);
  for (const [key, part] of parts) if (!part) throw new Error(`${cellName({ slot, key })} does not exist.`);
  return parts;
}

export const readCell = async (board, { slot, key }) => (await readParts(board, slot, [key])).get(key);

export async function beginChange(board, slot) {
  await checkRights(slot);
  if (slot.whyReadOnly) throw new Error(`${slot.name} cannot be changed. ${slot.whyReadOnly}`);
  return board.changes.get(slot.name) ?? newChange(slot.name, slot.secret, await readSlot(slot));
}

/** Opens a dialog whose `submit` stages changes. The page counts as unsaved meanwhile, so that it outlives the dialog. */
export function stagingDialog(board, title, content, submit) {
  const dialog = openDialog(title, (close) =>
    form(content, [submitButton("Stage"), button("Cancel", close), h("small", "Nothing is saved until you review it.")], async (doubts) => {
      const after = await submit(doubts);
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

export function reportSkipped(errors, nameOf, title) {
  if (!errors.size) return;
  const columns = { Secret: ([item]) => nameOf(item), Reason: ([, error]) => messageOf(error) };
  const more = errors.size > FAILURES_SHOWN && quiet(`And ${errors.size - FAILURES_SHOWN} more.`);
  tell(title, quiet(`${count(errors.size, "secret")} could not be staged. The others are staged.`), table([...errors].slice(0, FAILURES_SHOWN), columns), more);
}

export async function editCell(board, row, column) {
  const cell = row.cells[column];
  const change = await beginChange(board, cell.slot);
  const old = partOf(change.value, cell.key) ?? { text: "" };
  const isObject = cell.key === WHOLE && membersOf(old);
  const editor = old.isBinary ? base64Editor(old.text) : isObject ? valueEditor(old.text, { isMasked: true }) : textEditor(old.text);

  async function submit(doubts) {
    const text = editor.read(doubts);
    if (!text && cell.key === WHOLE) throw new Error("The value is empty. Enter the secret's value.");
    if (old.isBinary && (text.length % 4 || !/^[A-Za-z\d+/]+={0,2}$/.test(text))) throw new Error("The value is not Base64.");
    doubts.refuse();
    await stage(board.changes, change, new Map([[cell.key, { text, isBinary: old.isBinary, isJSON: old.isJSON }]]));
  }

  const opener = cell.slot.secret && link("Open the secret", "secrets", cell.slot.name);
  stagingDialog(board, `Edit ${cellName(cell)}`, [editor.element, opener && h("p", opener)], submit);
}

function checkedName(text) {
  if (!/^[\w/+=.@-]*[\w+=.@-]$/.test(text)) throw new Error("Enter a name of only letters, digits and / _ + = . @ - that does not end with a slash.");
  return text;
}

const writableColumns = (board) => [...board.columns.keys()].filter((column) => board.columns[column].isWritable);

/** Whether a column keeps its variables in one JSON secret. An empty column follows the others. */
const usesOwnSecret = ({ columns }, column) => (columns[column].layout || columns.find(({ layout }) => layout)?.layout) === "secret";

export function addVariable(board) {
  const name = input({ required: true, maxlength: 512, placeholder: "DATABASE_URL" });
  const areas = board.folders.map(() => textarea({ rows: 1, onkeydown: submitByEnter }));

  async function targetIn([column, text]) {
    const typed = name.value.trim();
    if (!typed) throw new Error("Enter the variable's name.");
    const [, secretName, key = WHOLE] = typed.match(/^([^#]*)(?:#(.*))?$/);
    const isMember = key === WHOLE && usesOwnSecret(board, column);
    const entry = await board.entry(isMember ? board.ownName : checkedName(secretName));
    return { slot: entry.slots[column], key: isMember ? typed : key, text };
  }

  async function submit(doubts) {
    doubtName(name.value, doubts);
    const texts = writableColumns(board).map((column) => [column, typedText(areas[column].value, doubts, `The value in ${board.folders[column]}`)]);
    doubts.refuse();
    const filled = await Promise.all(texts.filter(([, text]) => text).map(targetIn));
    if (!filled.length) throw new Error("Enter a value for at least one folder.");
    // Check every folder first, so that a refusal stages nothing.
    for (const each of filled) {
      each.change = await beginChange(board, each.slot);
      if (partOf(each.change.value, each.key)) throw new Error(`${cellName(each)} exists already. Edit it in the table.`);
      if (each.change.value && !membersOf(each.change.value)) throw new Error(`${each.slot.name} is not a JSON object, so it cannot have members.`);
    }
    for (const { change, key, text } of filled) await stage(board.changes, change, new Map([[key, { text }]]));
    return board.showStaged;
  }

  const values = writableColumns(board).map((column) => field(`Value in ${board.folders[column]}`, areas[column]));
  const hint = "For a member of a JSON secret, write SECRET#member. A folder whose value you leave empty is skipped.";
  stagingDialog(board, "Add a variable", [field("Name", name, hint), values], submit);
}

export function importDotenv(board) {
  const folder = select(Object.fromEntries(writableColumns(board).map((column) => [column, board.folders[column]])));
  const added = board.folders.indexOf(board.added?.folder);
  if (board.columns[added]?.isWritable) folder.value = added;
  const name = input({ maxlength: 512 });
  const nameField = field("Name of the JSON secret", name, "Inside the folder. Leave it empty for the secret that is named like the folder, such as dev/shop.");
  const layout = layoutChooser(false, (isSeparate) => (nameField.hidden = isSeparate));
  const editor = dotenvEditor("", "Variables that the file lacks stay as they are.", layout.showVariables);
  const suggestLayout = () => layout.choose(!usesOwnSecret(board, folder.value));
  suggestLayout();
  // Another folder gets its own suggestion only until the user has chosen a layout.
  folder.addEventListener("change", suggestLayout);
  layout.element.addEventListener("click", () => folder.removeEventListener("change", suggestLayout));

  async function put(secretName, partsFor) {
    const change = await beginChange(board, (await board.entry(secretName)).slots[folder.value]);
    await stage(board.changes, change, partsFor(change.value), DOTENV_ORIGIN);
  }

  async function submit(doubts) {
    const variables = variablesOf(editor.read(doubts));
    if (!layout.isSeparate()) doubtName(name.value, doubts);
    doubts.refuse();
    const column = folder.value;
    const work = async (key) => {
      if (!variables.get(key)) throw new Error("It is empty, and a secret has at least one character.");
      await put(key, () => new Map([[WHOLE, { text: variables.get(key) }]]));
    };
    let errors = new Map();
    if (layout.isSeparate()) errors = await inTurns(variables.keys(), work, () => dialog.open);
    else await put(name.value.trim() ? checkedName(name.value.trim()) : board.ownName, (value) => importedMembers(value, variables));
    if (errors.size === variables.size) throw errors.values().next().value;
    return async () => {
      await board.showStaged();
      if (!board.changes.size && !errors.size) say("The folder has these values already.");
      reportSkipped(errors, (key) => board.folders[column] + key, "Some variables were left out");
    };
  }

  const dialog = stagingDialog(board, "Import a .env file", [field("Into the folder", folder), editor.element, layout.element, nameField], submit);
}
