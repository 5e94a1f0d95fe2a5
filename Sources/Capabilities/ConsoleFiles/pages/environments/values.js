// Reads and compares values. A value is `{ text, isBinary }`, and a member of a JSON object is `{ text, isJSON }`. A
// "part" is either: the key WHOLE stands for the whole value.

import { session } from "../api/session.js";
import { merged } from "../secrets/dotenv-editor.js";
import { canonical, toPairs, withPairs } from "../secrets/members.js";
import { fetchValue } from "../secrets/value.js";
import { isCredential, isSpecific, isStructured } from "./credentials.js";

/** No member has this key, since `toPairs` rejects an empty one. */
export const WHOLE = "";

/**
 * Maps the ARN of each secret that was read to the result of `summarize`. Values are not kept: each reveal or copy reads
 * again, so that the audit trail records it.
 */
export const summaries = new Map();
session.addEventListener("end", () => summaries.clear());

/** Digests are keyed, so that they cannot be used to guess a value. */
const digestKey = crypto.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, false, ["sign"]);

async function digest(...data) {
  const bytes = await crypto.subtle.sign("HMAC", await digestKey, new TextEncoder().encode(JSON.stringify(data)));
  return String.fromCharCode(...new Uint8Array(bytes));
}

const pairsOf = (value) => (value && !value.isBinary ? toPairs(value.text) : undefined);
const asMembers = (pairs) => pairs && new Map(pairs.map(({ Key, Value, isJSON }) => [Key, { text: Value, isJSON }]));

/** Returns a map from keys to members, or undefined if the value is not a JSON object. */
export const membersOf = (value) => asMembers(pairsOf(value));

/** Returns the members that `value` gets from `variables`, a map from names to texts. They keep their JSON types. */
export const importedMembers = (value, variables) => asMembers(merged(pairsOf(value)?.filter(({ Key }) => variables.has(Key)) ?? [], variables));

/** Returns a map from each of `keys` to its part, or to undefined. The value is parsed only once. */
export function partsOf(value, keys) {
  const members = membersOf(value);
  return new Map(keys.map((key) => [key, key === WHOLE ? value : members?.get(key)]));
}

export const partOf = (value, key) => partsOf(value, [key]).get(key);

const identity = (part) => [part?.text, Boolean(part?.isBinary), Boolean(part?.isJSON)];
export const isSamePart = (one, other) => identity(one).every((each, index) => each === identity(other)[index]);

/** Whether a JSON object is a database login in AWS's form, and not a set of variables. */
const isLogin = (members) => Boolean(members?.has("password")) && (members.has("engine") || (members.has("username") && members.has("host")));

/**
 * Returns `digests`, a map from WHOLE and each member's key to a digest, and the sets of keys whose parts look like
 * `credentials`, `specific` to an environment, or `structured`. JSON of equal meaning has equal digests.
 */
export async function summarize(value, name) {
  const members = membersOf(value);
  const meaning = (part, mayBeJSON) => identity(mayBeJSON ? { ...part, text: canonical(part.text) } : part);
  const digests = await Promise.all([...(members ?? [])].map(async ([key, part]) => [key, await digest(...meaning(part, part.isJSON))]));
  const whole = meaning(value, !value.isBinary);
  const keysWhere = (test) => new Set([...(members ?? [[WHOLE, value]])].filter(([key, part]) => test(key || name, part)).map(([key]) => key));
  const [credentials, specific, structured] = [isCredential, isSpecific, isStructured].map(keysWhere);
  return { version: value.version, isObject: Boolean(members), isLogin: isLogin(members), credentials, specific, structured, digests: new Map([[WHOLE, await digest(...whole)], ...digests]) };
}

export async function readValue(secret) {
  const value = await fetchValue(secret);
  summaries.set(secret.ARN, await summarize(value, secret.Name));
  return value;
}

/** Returns `value` with `parts`, a map from keys to parts, applied. An undefined part removes its member. */
export function withParts(value, parts) {
  if (parts.has(WHOLE)) return parts.get(WHOLE);
  const members = value ? membersOf(value) : new Map();
  if (!members) throw new Error("The value is not a JSON object, so it cannot have members.");
  const pairs = [...new Map([...members, ...parts])].filter(([, part]) => part).map(([Key, { text, isJSON }]) => ({ Key, Value: text, isJSON }));
  const text = withPairs(value?.text ?? "", pairs);
  return text ? { text } : undefined;
}

/** Returns a map from each key whose part differs to `{ before, after }`. Only JSON objects are compared by member. */
export function differences(before, after) {
  const [old, fresh] = [before ? membersOf(before) : new Map(), membersOf(after)];
  const sides = old && fresh?.size ? [old, fresh] : [before, after].map((value) => new Map([[WHOLE, value]]));
  const keys = [...new Set(sides.flatMap((side) => [...side.keys()]))];
  const all = keys.map((key) => [key, { before: sides[0].get(key), after: sides[1].get(key) }]);
  return new Map(all.filter(([, each]) => !isSamePart(each.before, each.after)));
}
