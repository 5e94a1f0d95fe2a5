// Takes and stages the first variables of a new application: a .env file, or one variable.

import { dotenvEditor, variablesOf } from "../secrets/dotenv-editor.js";
import { generator } from "../secrets/generator.js";
import { switcher } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, input, textarea, typeInto } from "../ui/forms.js";
import { submitByEnter } from "../ui/pairs.js";
import { valueField } from "../ui/white-space.js";
import { DOTENV_ORIGIN, newChange, stage } from "./changes.js";
import { WHOLE } from "./values.js";

const [FROM_FILE, FROM_VARIABLE] = ["A .env file", "One variable"];

/** Returns the fields for the first variables as `element`, and `read`, which returns them and their origin. */
export function variablesEditor() {
  const file = dotenvEditor("", "You can also drop the file here. Each variable becomes a secret.");
  const name = /** @type {HTMLInputElement} */ (input({ maxlength: 255, placeholder: "DATABASE_URL" }));
  const value = /** @type {HTMLTextAreaElement} */ (textarea({ rows: 1, onkeydown: submitByEnter }));
  const generate = generator().button((/** @type {string} */ text) => typeInto(value, text), "a value");
  const single = h(".stack", field("Variable", name, undefined), valueField("Value", value), h(".row", generate));
  const choice = switcher("Start with", [FROM_FILE, FROM_VARIABLE], FROM_FILE, (/** @type {string} */ chosen) => {
    single.hidden = chosen === FROM_FILE;
    file.element.hidden = !single.hidden;
  });

  /** @returns {{ variables: Map<string, string>, origin?: object }} */
  function read() {
    if (single.hidden) return { variables: variablesOf(file.read(false)), origin: DOTENV_ORIGIN };
    if (!/^[\w.-]+$/.test(name.value.trim()))
      throw new Error("The variable needs a name of letters, digits and _ . -, such as DATABASE_URL.");
    if (!value.value) throw new Error("The value is empty. Enter or generate one.");
    return { variables: new Map([[name.value.trim(), value.value]]) };
  }

  return { element: [h(".row", h("strong", "Start with"), choice), file.element, single], read };
}

/**
 * Returns the changes that create the variables in the folder, and the names that are `leftOut` for being empty.
 * @param {string} folder
 * @param {{ variables: Map<string, string>, origin?: object }} input
 */
export async function stageAll(folder, { variables, origin }) {
  const changes = new Map();
  for (const [name, text] of variables) {
    if (text)
      await stage(changes, newChange(folder + name, undefined, undefined), new Map([[WHOLE, { text }]]), origin);
  }
  if (!changes.size)
    throw new Error("Every variable in the file is empty, and a secret needs a value. Fill in at least one.");
  return { changes, leftOut: [...variables.keys()].filter((name) => !variables.get(name)) };
}
