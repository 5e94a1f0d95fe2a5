// Warns of white space around a one-line value, which is stored and reaches the application, and offers to trim it.

import { button } from "./actions.js";
import { fill, h } from "./dom.js";
import { field, typeInto } from "./forms.js";

/** @typedef {HTMLTextAreaElement | HTMLInputElement} Control */

const LINE_BREAK = /[\r\n]/;

/** @param {string} text */
function isJSONContainer(text) {
  try {
    return /^\s*[{[]/.test(text) && Boolean(JSON.parse(text));
  } catch {
    return false;
  }
}

/** @param {string} space */
const nameOf = (space) => (LINE_BREAK.test(space) ? "a line break" : /^ +$/.test(space) ? "a space" : "white space");

/**
 * Describes the white space around a value, such as "ends with a line break", or returns undefined if it is harmless.
 * As in `conclave secret set`, it is harmless around JSON, and around several lines, such as a PEM file.
 * @param {string} text
 */
export function strayWhiteSpace(text) {
  const core = text.trim();
  if (core === text || LINE_BREAK.test(core) || isJSONContainer(text)) return undefined;
  if (!core) return "is only white space";
  const [before, after] = [text.slice(0, text.length - text.trimStart().length), text.slice(text.trimEnd().length)];
  return [before && `begins with ${nameOf(before)}`, after && `ends with ${nameOf(after)}`]
    .filter(Boolean)
    .join(" and ");
}

/**
 * @param {string} text the warning's sentence
 * @param {() => unknown} trim
 * @param {string} of names the value for screen readers
 */
export function trimNotice(text, trim, of) {
  const options = { tone: "", of };
  return h(".notice.warn.row.spread", h("p", text), button("Trim", trim, options));
}

/**
 * Returns the place where the warning appears while `control` has such a value.
 * @param {Control} control
 * @param {string} [of] names the value for screen readers
 */
export function whiteSpaceWarning(control, of = "the value") {
  const place = h(".white-space", { role: "status" });
  /** @type {string | undefined} */
  let shown;

  function trim() {
    control.focus();
    typeInto(control, control.value.trim());
  }

  function update() {
    const fault = strayWhiteSpace(control.value);
    if (fault !== shown) fill(place, fault && trimNotice(`The value ${fault}, which is stored too.`, trim, of));
    shown = fault;
  }

  control.addEventListener("input", update);
  update();
  return place;
}

/**
 * Like `field`, for a secret's or parameter's value.
 * @param {unknown} label
 * @param {Control} control
 * @param {unknown} [hint]
 * @param {string} [of] names the value for screen readers, if the form has several
 */
export function valueField(label, control, hint, of) {
  const element = field(label, control, hint);
  element.append(whiteSpaceWarning(control, of));
  return element;
}
