// An editor for key/value rows.

import { button } from "./actions.js";
import { fill, h } from "./dom.js";
import { textarea, withLineEnds } from "./forms.js";

/**
 * Submits the form on Enter: a cell looks like a single-line field, so Enter must not add a line break to a password.
 * Shift+Enter adds one.
 */
export function submitByEnter(event) {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing || !event.target.matches("textarea")) return;
  event.preventDefault();
  event.target.form.requestSubmit();
}

/**
 * Creates the editor. `pairs` are objects with `Key`, `Value` and optionally `isMasked`. Unedited cells are preserved
 * byte for byte. `extra` builds an additional control from a row, its value field and its label.
 */
export function pairsEditor(noun, pairs, extra) {
  const rows = pairs.map((pair) => ({ ...pair }));
  const list = h(".stack", { onkeydown: submitByEnter });
  const adder = button(`Add ${noun}`, () => {
    rows.push({ Key: "", Value: "" });
    draw();
    list.lastChild.firstChild.focus();
  });

  function drawRow(row, index) {
    const of = `${noun} ${index + 1}`;
    const cell = (part) => {
      const old = row[part];
      const oninput = ({ target }) => (row[part] = withLineEnds(target.value, old));
      return textarea({ rows: 1, "aria-label": `${part} of ${of}`, placeholder: part, value: old, oninput });
    };
    const remove = () => {
      rows.splice(index, 1);
      adder.focus();
      draw();
      list.dispatchEvent(new Event("input", { bubbles: true }));
    };
    const value = cell("Value");
    if (row.isMasked) {
      value.classList.add("masked");
      value.addEventListener("input", () => value.classList.toggle("masked", (row.isMasked = false)));
    }
    return h(".pair", cell("Key"), value, extra?.(row, value, of), button("Remove", remove, { of }));
  }

  const filled = () => rows.filter((row) => row.Key || row.Value);

  function read() {
    const keys = filled().map((row) => row.Key);
    if (keys.includes("")) throw new Error(`A ${noun} has a value and no key. Give it one, or remove it.`);
    const twice = keys.find((key, index) => keys.indexOf(key) !== index);
    if (twice) throw new Error(`The key “${twice}” is there twice. Rename or remove one.`);
    return filled();
  }

  const draw = () => fill(list, rows.map(drawRow));
  draw();
  return { element: h(".stack", list, adder), read, filled };
}
