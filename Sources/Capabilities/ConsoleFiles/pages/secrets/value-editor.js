// Editors for a secret's value: key/value rows, plain text, or a .env file.
// Each editor has an `element` and `read`, which returns the text. `read(true)` is called when switching to another
// editor.

import { switcher } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { field, textarea, typeInto, withLineEnds } from "../ui/forms.js";
import { pairsEditor } from "../ui/pairs.js";
import { valueField, whiteSpaceWarning } from "../ui/white-space.js";
import { dotenvEditor } from "./dotenv-editor.js";
import { generator } from "./generator.js";
import { isSameValue, toPairs, withPairs } from "./members.js";

const [ROWS, PLAIN, DOTENV] = ["Key/value", "Plain text", ".env file"];

/**
 * Creates the key/value editor. Members in `masked` show their value only while the field has the focus. A single row
 * without a key represents a plain value.
 */
function rowsEditor(text, passwords, masked) {
  const pairs = toPairs(text) ?? [{ Key: "", Value: text }];
  if (!toPairs(text) && text.trimStart().startsWith("{")) {
    throw new Error("Rows cannot show this text: it is not JSON, or has an empty or repeated key. Edit it as plain text.");
  }
  const rows = pairs.map((pair) => ({ ...pair, isMasked: masked.some((old) => isSameValue(old, pair)) }));
  const generate = (row, cell, of) =>
    passwords.button((password) => {
      row.isJSON = false;
      typeInto(cell, password);
    }, `a value for ${of}`);
  const editor = pairsEditor("row", rows, (row, cell, of) => [generate(row, cell, of), whiteSpaceWarning(cell, `the value of ${of}`)]);

  function read() {
    const [first, second] = editor.filled();
    return first && !first.Key && !second ? first.Value : withPairs(text, editor.read());
  }

  const isHiding = rows.some((row) => row.isMasked);
  const hint = isHiding ? "Click into a value to see it." : "For a single value, such as a token, leave the key empty.";
  return { element: h(".stack.value-rows", h("small", hint, " You can paste a .env file into an empty key."), editor.element), read };
}

export function plainEditor(text) {
  const area = textarea({ rows: 6, value: text });
  return { element: valueField("Value", area), area, read: () => withLineEnds(area.value, text) };
}

/** White space means nothing in Base64, so this editor drops it without a warning. */
export function base64Editor(text) {
  const area = textarea({ rows: 6, value: text });
  return { element: field("Value in Base64", area), read: () => area.value.replace(/\s/g, "") };
}

/**
 * Creates a text editor with a password generator. A generated password replaces a single-word text; in longer text it
 * is inserted at the cursor.
 */
function generatingEditor(text, passwords) {
  const { element, area, read } = plainEditor(text);
  const generate = passwords.button((password) => {
    const [start, end] = /^\{|\s/.test(area.value.trim()) ? [area.selectionStart, area.selectionEnd] : [0, area.value.length];
    typeInto(area, area.value.slice(0, start) + password + area.value.slice(end));
    area.setSelectionRange(start, start + password.length);
  }, "a value");
  return { element: h(".stack", element, generate), read };
}

export function textEditor(text) {
  const passwords = generator();
  const { element, read } = generatingEditor(text, passwords);
  return { element: h(".stack", element, passwords.element), read };
}

/**
 * Creates an editor that switches between the views. `more` maps labels to additional editor factories, which receive
 * the text and the password generator. `onDotenv` is called when the .env editor opens; the caller then offers layouts.
 */
export function valueEditor(text, { isMasked = false, more = {}, onDotenv } = {}) {
  const passwords = generator();
  const masked = (isMasked && toPairs(text)) || [];
  const fileEditor = (now) => dotenvEditor(now, onDotenv && "Choose below how its variables are stored.");
  const editors = { [ROWS]: (now) => rowsEditor(now, passwords, masked), [PLAIN]: generatingEditor, [DOTENV]: fileEditor, ...more };
  const place = h("div", { onpaste });
  let editor;
  const views = switcher("Form of the value", Object.keys(editors), !text || toPairs(text) ? ROWS : PLAIN, (view) => {
    editor = editors[view](editor?.read(true) ?? text, passwords);
    passwords.element.hidden = view === DOTENV;
    if (view === DOTENV) onDotenv?.();
    fill(place, editor.element);
  });
  const show = (view) => [...views.children].find((each) => each.textContent === view).click();

  function onpaste(event) {
    const pasted = event.clipboardData.getData("text/plain");
    const [key, value] = event.target.closest(".pair")?.children ?? [];
    if (event.target !== key || key.value || value.value || !pasted.includes("=")) return;
    event.preventDefault();
    show(DOTENV);
    if (editor.paste?.(pasted)) show(ROWS);
  }

  function read() {
    const value = editor.read();
    if (!value) throw new Error("The value is empty. Enter the secret's value.");
    return value;
  }

  return { element: h(".stack", views, place, passwords.element), read };
}
