// Generates random passwords in the browser, so no permission is needed and nothing is sent until the user saves.

import { button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, select } from "../ui/forms.js";

const LETTERS = "abcdefghijklmnopqrstuvwxyz";
const ALPHANUMERIC = [LETTERS, LETTERS.toUpperCase(), "0123456789"];
/**
 * Maps each label to its character classes. The symbols exclude characters that break quoted strings: quotes, $, \ and
 * space.
 */
const ALPHABETS = {
  "Letters and digits": ALPHANUMERIC,
  "Letters, digits and symbols": [...ALPHANUMERIC, "!#%*+,-.:=?@^_~"],
  Hexadecimal: ["0123456789abcdef"],
};
const LENGTHS = [16, 20, 24, 32, 48, 64, 128];
const USUAL_LENGTH = "32";

function randomCharacter(alphabet) {
  // Reject bytes above the largest multiple of the alphabet's size, which would cause modulo bias.
  const limit = 256 - (256 % alphabet.length);
  for (;;) {
    const [byte] = crypto.getRandomValues(new Uint8Array(1));
    if (byte < limit) return alphabet[byte % alphabet.length];
  }
}

/**
 * Returns a password with at least one character from each class. A candidate that misses a class is redrawn entirely,
 * so all valid passwords are equally likely.
 */
export function password(length, classes) {
  for (const alphabet = classes.join(""); ; ) {
    const characters = Array.from({ length }, () => randomCharacter(alphabet));
    if (classes.every((members) => characters.some((character) => members.includes(character)))) return characters.join("");
  }
}

/** Returns the collapsed settings as `element`, and a `button` factory whose buttons pass a new password to `put`. */
export function generator() {
  const choice = (labels, attributes) => select(Object.fromEntries(labels.map((label) => [label, label])), attributes);
  const [length, alphabet] = [choice(LENGTHS, { value: USUAL_LENGTH }), choice(Object.keys(ALPHABETS))];
  return {
    element: h("details", h("summary", "Generator settings"), h(".columns", field("Length", length), field("Characters", alphabet))),
    button: (put, of) => button("Generate", () => put(password(Number(length.value), ALPHABETS[alphabet.value])), { of }),
  };
}
