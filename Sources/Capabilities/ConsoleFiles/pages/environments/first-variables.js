// Takes and stages the first variables of a new application: a .env file, or one variable.

import { dotenvEditor, layoutChooser, variablesOf } from "../secrets/dotenv-editor.js";
import { generator } from "../secrets/generator.js";
import { typedText } from "../secrets/value-doubts.js";
import { switcher } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { ownSecretName } from "../ui/folders.js";
import { field, input, textarea, typeInto } from "../ui/forms.js";
import { submitByEnter } from "../ui/pairs.js";
import { DOTENV_ORIGIN, newChange, stage, stageVariables } from "./changes.js";
import { importedMembers } from "./values.js";

/** @typedef {{ variables: Map<string, string>, isSeparate: boolean, origin?: object }} Input */

const [FROM_FILE, FROM_VARIABLE] = ["A .env file", "One variable"];

/** Returns the fields for the first variables as `element`, and `read`, which returns them and their origin. */
export function variablesEditor() {
  const layout = layoutChooser(true, () => {});
  const file = dotenvEditor("", "You can also drop the file here.", layout.showVariables);
  const name = /** @type {HTMLInputElement} */ (input({ maxlength: 255, placeholder: "DATABASE_URL" }));
  const value = /** @type {HTMLTextAreaElement} */ (textarea({ rows: 1, onkeydown: submitByEnter }));
  const generate = generator().button((/** @type {string} */ text) => typeInto(value, text), "a value");
  const single = h(".stack", field("Variable", name, undefined), field("Value", value, undefined), h(".row", generate));
  const choice = switcher("Start with", [FROM_FILE, FROM_VARIABLE], FROM_FILE, (/** @type {string} */ chosen) => {
    single.hidden = chosen === FROM_FILE;
    file.element.hidden = layout.element.hidden = !single.hidden;
  });

  /**
   * @param {import("../ui/doubts.js").Doubts} doubts
   * @returns {Input}
   */
  function read(doubts) {
    if (single.hidden)
      return {
        variables: variablesOf(file.read(doubts, false)),
        isSeparate: layout.isSeparate(),
        origin: DOTENV_ORIGIN,
      };
    if (!/^[\w.-]+$/.test(name.value.trim()))
      throw new Error("The variable needs a name of letters, digits and _ . -, such as DATABASE_URL.");
    const text = typedText(value.value, doubts, "The value");
    if (!text) throw new Error("The value is empty. Enter or generate one.");
    return { variables: new Map([[name.value.trim(), text]]), isSeparate: true };
  }

  return { element: [h(".row", h("strong", "Start with"), choice), file.element, layout.element, single], read };
}

/**
 * Returns the changes that create the variables in the folder, and the names that are `leftOut` for being empty.
 * One JSON secret is named like the folder, and holds empty variables too.
 * @param {string} folder
 * @param {Input} input
 */
export async function stageAll(folder, { variables, isSeparate, origin }) {
  if (!isSeparate) {
    const [changes, change] = [new Map(), newChange(ownSecretName(folder), undefined, undefined)];
    await stage(changes, change, importedMembers(undefined, variables), origin);
    return { changes, leftOut: [] };
  }
  const changes = await stageVariables(folder, variables, undefined, origin);
  if (!changes.size)
    throw new Error("Every variable in the file is empty, and a secret needs a value. Fill in at least one.");
  return { changes, leftOut: [...variables.keys()].filter((name) => !variables.get(name)) };
}
