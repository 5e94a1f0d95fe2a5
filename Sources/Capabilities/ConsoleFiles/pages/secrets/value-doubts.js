// Corrects and doubts what a person enters, by the rules of `conclave secret set` (ValueDoubt.swift and
// MemberChange.swift). Tests/Console/test_doubts.py gives both the same values.

import { parsed } from "./members.js";

/**
 * @import { Doubts } from "../ui/doubts.js"
 * @typedef {{ text: string, isJSON?: boolean, isBinary?: boolean }} Part
 */

const JSON_START = /^[ \t\r\n]*(\[[ \t\r\n]*["{]|\{[ \t\r\n]*(["'“}]|\\"|\/[/*]|[A-Za-z_]*:))/;
const JSON_SIGN = /[}\]][ \t\r\n]*$|":/;
/** A format character after a non-ASCII one belongs to an emoji, or to a script such as Persian. */
const INVISIBLE = /(?![ \t\r\n])[\p{Cc}\p{White_Space}]|(?<!\P{ASCII})\p{Cf}/u;
/** Shorter names and words are one edit apart by chance. */
const TYPO_LENGTH_MIN = 4;
/** Counts as the word without its `s`, so HTTPS_PROXY is no typing error of HTTP_PROXY. */
const TLS_PROTOCOL = /^(http|ldap|amqp|imap|smtp|mqtt|grpc)s$/;
/** @type {Record<string, string>} */
const TYPE_NAMES = { '"': "a string", "{": "an object", "[": "a list", t: "a boolean", f: "a boolean", n: "null" };

/** @param {string} text */
const linesOf = (text) => text.split(/[\r\n]/).filter(Boolean);

/** @param {string} text */
function corrected(text) {
  const bare = text.replace(/^\uFEFF/, "");
  return /^[^\r\n]*(\r\n?|\n)$/.test(bare) ? bare.replace(/\r\n?|\n/, "") : bare;
}

/** @param {string} text */
function causesIn(text) {
  const looksLikeJSON = JSON_START.test(text);
  const isJSON = looksLikeJSON && parsed(text) !== undefined;
  const [line = "", secondLine] = linesOf(text);
  const isLine = !isJSON && !secondLine;
  const causes = {
    "looks like JSON but is not; correct it": looksLikeJSON && !isJSON && JSON_SIGN.test(text),
    "begins or ends with a space or a tab; remove it": isLine && /^[ \t]|[ \t]$/.test(line),
    "has an empty line before or after its text; remove it": isLine && line !== text,
    "has an invisible character, such as a zero-width space or a control character; type it again":
      (isLine || isJSON) && INVISIBLE.test(text),
  };
  return Object.entries(causes).flatMap(([cause, applies]) => (applies ? [cause] : []));
}

/**
 * Returns what to store for a typed or pasted text, and adds its doubts. An edit is judged by what it introduces, so an
 * untouched value keeps every byte.
 * @param {string} text
 * @param {Doubts} doubts
 * @param {string} place
 * @param {string} [stored] the value that the person has edited
 */
export function typedText(text, doubts, place, stored = "") {
  if (text === stored) return text;
  const [value, known] = [corrected(text), causesIn(corrected(stored))];
  for (const cause of causesIn(value)) if (!known.includes(cause)) doubts.add(cause, place);
  return value;
}

/**
 * @param {string} name of a new secret or variable
 * @param {Doubts} doubts
 */
export function doubtName(name, doubts) {
  const cause = "looks like NAME=VALUE, but listings and the audit trail would show all of it; enter the name alone";
  if (name.includes("=")) doubts.add(cause, "The name");
}

/** @param {Part | undefined} value */
const isObject = (value) =>
  Boolean(value && !value.isBinary && /^\s*\{/.test(value.text) && parsed(value.text.replace(/^\uFEFF/, "")));

/**
 * @param {Part | undefined} before undefined if there is no value, or the caller may not read it
 * @param {Part | undefined} after
 * @param {Doubts} doubts
 * @param {string} place
 */
export function doubtReplacement(before, after, doubts, place) {
  const cause = "is a JSON object, and the new value is not, so all its members would be lost; change only a member";
  if (isObject(before) && !isObject(after)) doubts.add(cause, place);
}

/** @param {Part} member */
const typeName = ({ text, isJSON }) => TYPE_NAMES[isJSON ? text.trimStart()[0] : '"'] ?? "a number";

/**
 * @param {Part} before
 * @param {Part} after
 * @param {Doubts} doubts
 * @param {string} place
 */
export function doubtChangedMember(before, after, doubts, place) {
  const [oldType, newType] = [typeName(before), typeName(after)];
  if (oldType === "null") return;
  if (oldType !== newType) doubts.add(`is ${oldType}, and would become ${newType}; edit or discard it`, place);
  else if (!after.text) doubts.add("has a value, and would become empty; edit or discard it", place);
}

/** @param {string} key */
const folded = (key) => key.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");

/** @param {string} key */
function wordsOf(key) {
  const spaced = key.replace(/(\p{Ll})(\p{Lu})/gu, "$1 $2");
  return (spaced.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []).map((word) => word.replace(TLS_PROTOCOL, "$1"));
}

/**
 * Whether two keys differ only in a short word, as API_KEY and APP_KEY do.
 * @param {string} one
 * @param {string} other
 */
function differInShortWord(one, other) {
  const [words, others] = [wordsOf(one), wordsOf(other)];
  const isChance = (/** @type {string} */ word, /** @type {number} */ index) =>
    word === others[index] || Math.max(word.length, others[index].length) < TYPO_LENGTH_MIN;
  return words.length === others.length && words.every(isChance);
}

/**
 * Whether one insertion, deletion, substitution or swap leads from one folded name to the other.
 * @param {string} typed
 * @param {string} name
 */
function isOneEditApart(typed, name) {
  // Numbered names, like KEY1 and KEY2, are a series.
  if (name.length < TYPO_LENGTH_MIN || typed.replace(/\d/g, "") === name.replace(/\d/g, "")) return false;
  let start = 0;
  while (typed[start] === name[start]) start++;
  const [one, other] = [typed.slice(start), name.slice(start)];
  const isSwap = one[0] === other[1] && one[1] === other[0] && one.slice(2) === other.slice(2);
  return isSwap || one.slice(1) === other || one === other.slice(1) || one.slice(1) === other.slice(1);
}

/**
 * Returns a function that doubts a new member whose key resembles one of `keptKeys`. Only a key that `isTyped` can have
 * a typing error.
 * @param {string[]} keptKeys the members that keep their values
 * @param {Doubts} doubts
 * @returns {(key: string, place: string, isTyped: boolean) => void}
 */
export function newMemberCheck(keptKeys, doubts) {
  const kept = new Map(keptKeys.map((key) => [folded(key), key]));
  return (key, place, isTyped) => {
    const name = folded(key);
    const isTypo = (/** @type {string[]} */ [foldedKey, keptKey]) =>
      isOneEditApart(name, foldedKey) && !differInShortWord(key, keptKey);
    const similar = kept.get(name) ?? (isTyped && [...kept].find(isTypo)?.[1]);
    if (similar) doubts.add(`is new, and the similar “${similar}” would keep its value; edit that one instead`, place);
  };
}
