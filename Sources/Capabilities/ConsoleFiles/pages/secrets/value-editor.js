// Editors for a secret's value: key/value rows, plain text, or a .env file.
// Each editor has an `element` and `read`, which takes the form's `Doubts`, and returns the text to store. The views of
// `valueEditor` return their text uncorrected, and receive `true` as a second argument when another view is chosen.

import { switcher } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { Doubts } from "../ui/doubts.js";
import { field, textarea, typeInto, withLineEnds } from "../ui/forms.js";
import { pairsEditor } from "../ui/pairs.js";
import { dotenvEditor } from "./dotenv-editor.js";
import { generator } from "./generator.js";
import { isSameValue, toPairs, withPairs } from "./members.js";
import { typedText } from "./value-doubts.js";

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
  const editor = pairsEditor("row", rows, generate);
  const isPlain = () => editor.filled().length === 1 && !editor.filled()[0].Key;
  const read = () => (isPlain() ? editor.filled()[0].Value : withPairs(text, editor.read()));

  const isHiding = rows.some((row) => row.isMasked);
  const hint = isHiding ? "Click into a value to see it." : "For a single value, such as a token, leave the key empty.";
  return { element: h(".stack.value-rows", h("small", hint, " You can paste a .env file into an empty key."), editor.element), read, isPlain };
}

function plainView(text) {
  const area = textarea({ rows: 6, value: text });
  return { element: field("Value", area), area, read: () => withLineEnds(area.value, text) };
}

/** `stored` is the value that is being edited, if `text` is not. */
export function plainEditor(text, stored = text) {
  const { element, read } = plainView(text);
  return { element, read: (doubts) => typedText(read(), doubts, "The value", stored) };
}

/** White space means nothing in Base64, so this editor drops it. */
export function base64Editor(text) {
  const area = textarea({ rows: 6, value: text });
  return { element: field("Value in Base64", area), read: () => area.value.replace(/\s/g, "") };
}

/**
 * Creates a text editor with a password generator. A generated password replaces a single-word text; in longer text it
 * is inserted at the cursor.
 */
function generatingEditor(text, passwords) {
  const { element, area, read } = plainView(text);
  const generate = passwords.button((password) => {
    const [start, end] = /^\{|\s/.test(area.value.trim()) ? [area.selectionStart, area.selectionEnd] : [0, area.value.length];
    typeInto(area, area.value.slice(0, start) + password + area.value.slice(end));
    area.setSelectionRange(start, start + password.length);
  }, "a value");
  return { element: h(".stack", element, generate), read, isPlain: () => true };
}

export function textEditor(text, stored = text) {
  const passwords = generator();
  const { element, read } = generatingEditor(text, passwords);
  return { element: h(".stack", element, passwords.element), read: (doubts) => typedText(read(), doubts, "The value", stored) };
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
  /** The values of members that were stored, or quoted in JSON or a .env file, and so are meant as they are. */
  const exact = new Set(toPairs(text)?.map(({ Value }) => Value));
  let editor, opened;
  const views = switcher("Form of the value", Object.keys(editors), !text || toPairs(text) ? ROWS : PLAIN, (view) => {
    const now = editor ? readView(new Doubts(), true) : text;
    editor = editors[view](now, passwords);
    opened = { view, values: new Set(toPairs(now)?.map(({ Value }) => Value)) };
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

  function readView(doubts, isLeaving) {
    const entered = editor.read(doubts, isLeaving);
    const quoted = opened.view === DOTENV || editor.isPlain?.() ? toPairs(entered.replace(/^\uFEFF/, "")) : [];
    for (const { Value } of quoted ?? []) if (!opened.values.has(Value)) exact.add(Value);
    return entered;
  }

  function read(doubts) {
    const entered = readView(doubts, false);
    const value = editor.isPlain?.() ? typedText(entered, doubts, "The value", text) : entered;
    if (!value) throw new Error("The value is empty. Enter the secret's value.");
    const pairs = toPairs(value);
    if (!pairs || value === text) return value;
    const stored = new Map(toPairs(text)?.map(({ Key, Value }) => [Key, Value]));
    const typed = (pair) => ({ ...pair, Value: typedText(pair.Value, doubts, `“${pair.Key}”`, stored.get(pair.Key)) });
    return withPairs(value, pairs.map((pair) => (pair.isJSON || exact.has(pair.Value) ? pair : typed(pair))));
  }

  return { element: h(".stack", views, place, passwords.element), read };
}
