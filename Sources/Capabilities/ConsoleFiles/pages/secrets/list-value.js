// Reveals and copies a value inside a row of a list.

import { copy } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { iconButton } from "../ui/icons.js";
import { revealer } from "../ui/reveal.js";
import { toPairs } from "./members.js";

/** Longer values scroll, so they need a tab stop. */
const SHORT_LENGTH = 80;

export const whiteSpaceNote = (text) => text !== text.trim() && "Begins or ends with white space";

/** Renders a revealed value, with a note on what its text alone does not show. */
export function valueText({ text, isBinary, isJSON }) {
  if (!text) return h("small", "Empty");
  const isLong = text.length > SHORT_LENGTH || text.includes("\n");
  const note = isBinary ? "Binary, as Base64" : isJSON ? "Not a string" : whiteSpaceNote(text);
  return [h(`code.value-text.${isLong ? "long" : ""}`, { tabindex: isLong && 0 }, text), note && h("small", note)];
}

function members(pairs, name, load, version) {
  async function current(key) {
    const value = await load();
    if (value.version !== version) throw new Error("The value has changed since you revealed it. Hide it, and reveal it again.");
    return toPairs(value.text).find((pair) => pair.Key === key).Value;
  }
  const line = ({ Key, Value }) =>
    h("div", h("dt", Key), h("dd", h("div", valueText({ text: Value })), iconButton("copy", "Copy", () => copy(current(Key)), { of: `${Key} of ${name}` })));
  return h("dl", pairs.map(line));
}

/**
 * Returns the `buttons` of a row, and the `place` where its value appears. Each click calls `load`, which resolves to
 * `{ text, version, isBinary }`.
 */
export function listValue(name, load, needs) {
  async function build() {
    const value = await load();
    const pairs = !value.isBinary && toPairs(value.text);
    return h(".list-value", pairs?.length ? members(pairs, name, load, value.version) : valueText(value));
  }
  const { place, toggle } = revealer("Reveal", h("span", { hidden: true }), build, { of: name, needs, isCompact: true });
  const copier = iconButton("copy", "Copy", () => copy(load().then((value) => value.text)), { of: name, needs });
  return { place, buttons: h(".icon-buttons", toggle, copier) };
}
