// An editor that imports the variables of a pasted, dropped or selected .env file as JSON members of a value.

import { button } from "../ui/actions.js";
import { fill, h, newID, notice } from "../ui/dom.js";
import { Doubts } from "../ui/doubts.js";
import { field, textarea, typeInto } from "../ui/forms.js";
import { count } from "../ui/layout.js";
import { readDotenv, textOfFile } from "./dotenv.js";
import { isSameValue, parsed, toPairs, withPairs } from "./members.js";

const emptyNames = (variables) => [...variables.keys()].filter((name) => !variables.get(name));

/**
 * Merges variables into pairs. A non-string member, such as a number, keeps its JSON type if the new value parses as
 * that type.
 */
export function merged(pairs, variables) {
  const byKey = new Map(pairs.map((pair) => [pair.Key, pair]));
  for (const [Key, Value] of variables) {
    const old = byKey.get(Key);
    byKey.set(Key, { Key, Value, isJSON: old?.isJSON && typeof parsed(Value) === typeof parsed(old.Value) });
  }
  return [...byKey.values()];
}

/**
 * Creates the editor. Variables are merged into the JSON members of `text`; if `text` is not a JSON object, it is
 * treated as the .env file. `hint` replaces the text below the field. `onRead` receives the variables after each edit.
 */
export function dotenvEditor(text, hint, onRead) {
  const pairs = toPairs(text);
  const status = h(".stack", { role: "status" });
  const area = textarea({ rows: 8, value: pairs ? "" : text, placeholder: "DB_USER=shop\nDB_PASSWORD='…'", oninput: onEdit });
  const untouched = area.value;
  const chooser = h("input", { type: "file", hidden: true, onchange: loadChosen });

  let fillsReferences = false;

  function onEdit() {
    // The form's error is about the text as it was.
    area.form?.querySelector(":scope > [role=alert]")?.replaceChildren();
    report();
  }

  function referenceButton() {
    const toggle = () => {
      fillsReferences = !fillsReferences;
      area.focus();
      onEdit();
    };
    return h(".row", button(fillsReferences ? "Do not fill in references" : "Fill in references", toggle));
  }

  const readFile = (doubts) => readDotenv(area.value, doubts, { fillsReferences });

  function report() {
    const doubts = new Doubts();
    const { variables, problems, references } = readFile(doubts);
    if (!area.value) fillsReferences = false;
    onRead?.(problems.length ? new Map() : variables);
    const choice = (references.length > 0 || (fillsReferences && problems.length > 0)) && referenceButton();
    const lines = (texts) => texts.map((each) => h("p", each));
    if (problems.length) return fill(status, notice("bad", "This file cannot be read.", lines(problems), choice));
    const after = merged(pairs ?? [], variables);
    const replaced = (pairs ?? []).filter((pair, index) => !isSameValue(pair, after[index])).map((pair) => pair.Key);
    const notes = [...(replaced.length ? [`The file replaces the value of ${replaced.join(", ")}.`] : []), ...doubts.lines];
    if (untouched) notes.unshift("The value that you had is read as a .env file. Of its text, only the variables are saved, as JSON.");
    const isShown = variables.size > 0 || notes.length > 0;
    const empty = emptyNames(variables).length;
    const found = `Found ${count(variables.size, "variable")}${empty ? `, of which ${empty} ${empty > 1 ? "are" : "is"} empty` : ""}.`;
    const filled = fillsReferences && references.length > 0 && h("p", `Filled in: ${references.join("; ")}.`);
    fill(status, isShown && notice(notes.length ? "warn" : "", found, lines(notes), filled, choice));
  }

  function loadChosen() {
    const [file] = chooser.files;
    // Reset the input; otherwise selecting the same file again after fixing it would fire no event.
    chooser.value = "";
    return load(file);
  }

  /** Takes a dropped file, which the browser would otherwise open in place of the console. Dragged text is left alone. */
  function onDrag(event) {
    if (!event.dataTransfer.types.includes("Files")) return;
    event.preventDefault();
    if (event.type !== "drop") return;
    const { files } = event.dataTransfer;
    if (files.length > 1) fill(status, notice("bad", "You dropped several files. Drop one at a time."));
    else load(files[0]);
  }

  async function load(file) {
    try {
      if (file) typeInto(area, await textOfFile(file));
    } catch (error) {
      fill(status, notice("bad", error.message));
    }
  }

  function read(doubts, isLeaving) {
    // When switching editors, return unedited text as is, since a password may look like a variable or a comment.
    if (isLeaving && area.value === untouched) return text;
    const { variables, problems } = readFile(doubts);
    if (problems.length) throw new Error("The .env file cannot be read. See the reasons below its field.");
    // Another editor would not know the lines.
    if (isLeaving && doubts.lines.length) throw new Error("The .env file has a line in doubt. Correct it, or save from this view.");
    return withPairs(text, merged(pairs ?? [], variables));
  }

  /** Appends pasted text. Returns true if it has no errors or warnings to review. */
  function paste(file) {
    typeInto(area, area.value ? `${area.value}\n${file}` : file);
    area.focus();
    return !status.querySelector(".bad, .warn");
  }

  report();
  hint ??= `Each variable becomes a key of this secret.${pairs?.length ? " The other keys stay." : ""}`;
  const element = h(".stack", { ondragover: onDrag, ondrop: onDrag }, field("Paste a .env file", area, hint), button("Choose a file", () => chooser.click()), chooser, status);
  return { element, read, paste };
}

/** Returns a map from names to texts, given the JSON object that an editor has read. */
export function variablesOf(text) {
  const pairs = toPairs(text);
  if (!pairs?.length) throw new Error("There are no variables. Paste a .env file, or choose one.");
  return new Map(pairs.map(({ Key, Value }) => [Key, Value]));
}

/**
 * Creates the choice between the two layouts of a .env file. `onChange` receives whether each variable is a secret.
 * `showVariables` takes the file's variables, and warns of those that the chosen layout leaves out.
 */
export function layoutChooser(isSeparate, onChange) {
  const name = newID();
  const omissions = h(".empty-variables", { role: "status" });
  let empty = [];
  const radio = (checked) => h("input", { type: "radio", name, checked, onchange: () => choose(separate.checked) });
  const [separate, together] = [radio(isSeparate), radio(!isSeparate)];
  const choice = (box, label, hint) => h("label.check", box, h("span", label, h("small", hint)));
  const element = h(
    "fieldset.layouts",
    h("legend", "Store the variables as"),
    choice(separate, "One secret per variable", "Each is named FOLDER/VARIABLE, and has its own history and permissions."),
    choice(together, "One JSON secret", "It is changed and taken back as a whole, and can hold empty values."),
    omissions,
  );
  function drawOmissions() {
    const advice = h("p", `A secret cannot be empty. Choose One JSON secret to keep empty variables, or set ${empty[0]}= where the application starts.`);
    fill(omissions, separate.checked && empty.length > 0 && notice("warn", `Empty, and so left out: ${empty.join(", ")}.`, advice));
  }
  function showVariables(variables) {
    empty = emptyNames(variables);
    drawOmissions();
  }
  function choose(isSeparate) {
    (isSeparate ? separate : together).checked = true;
    drawOmissions();
    onChange(isSeparate);
  }
  return { element, choose, showVariables, isSeparate: () => separate.checked };
}
