// Reads and edits a JSON object's members in its source text, since JSON.parse would round long numbers and reorder
// numeric keys.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g;
const TOKEN_OR_LITERAL = new RegExp(`${TOKEN.source}|[\\w.+-]+`, "g");
/** The limit of the commands' JSON reader. */
const DEPTH_MAX = 32;

export function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Returns one spelling for all JSON objects or lists that `conclave secret diff` calls equal: spacing, escapes and the
 * order of members do not count, and numbers stay as written. Any other text is returned unchanged.
 */
export function canonical(text) {
  if (!/^\s*[{[]/.test(text) || parsed(text.replace(/^\uFEFF/, "")) === undefined) return text;
  const open = [[]];
  for (const [token] of text.matchAll(TOKEN_OR_LITERAL)) {
    if (",:".includes(token)) continue;
    if ("{[".includes(token)) {
      if (open.length > DEPTH_MAX) return text;
      open.push([]);
      continue;
    }
    let item = token.startsWith('"') ? JSON.stringify(JSON.parse(token)) : token;
    if (token === "]") item = `[${open.pop()}]`;
    if (token === "}") {
      const items = open.pop();
      const keys = items.filter((_, index) => index % 2 === 0);
      // With a repeated key, the order decides the value.
      if (new Set(keys).size < keys.length) return text;
      item = `{${keys.map((key, index) => `${key}:${items[2 * index + 1]}`).sort()}}`;
    }
    open.at(-1).push(item);
  }
  return open[0][0];
}

/** Splits a text into leading white space, content, and trailing white space. */
const padded = (text) => [text.slice(0, text.length - text.trimStart().length), text.trim(), text.slice(text.trimEnd().length)];

function member(keyText, valueText) {
  const [[lead, key, beforeColon], [afterColon, value, trail]] = [padded(keyText), padded(valueText)];
  const content = value.startsWith('"') ? { Value: JSON.parse(value) } : { Value: value, isJSON: true };
  return { Key: JSON.parse(key), ...content, written: { lead, key, colon: `${beforeColon}:${afterColon}`, value, trail } };
}

/**
 * Returns a JSON object's members, each with `Key`, `Value`, and `isJSON` if the value is not a string. Returns
 * undefined if the text is not an object, or has an empty or duplicate key.
 */
export function toPairs(text) {
  if (!text.trimStart().startsWith("{") || parsed(text) === undefined) return undefined;
  const pairs = [];
  let [depth, start, colon] = [0, 0, 0];
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (depth === 1 && token === ":") colon = index;
    if (depth === 1 && ",}".includes(token) && colon > start) pairs.push(member(text.slice(start, colon), text.slice(colon + 1, index)));
    if ("{[".includes(token)) depth++;
    if ("}]".includes(token)) depth--;
    if (depth === 1 && "{,".includes(token)) start = index + 1;
  }
  const keys = new Set(pairs.map((pair) => pair.Key));
  return keys.size === pairs.length && !keys.has("") ? pairs : undefined;
}

export const isSameValue = (one, other) => one?.Value === other?.Value && Boolean(one?.isJSON) === Boolean(other?.isJSON);

/**
 * Serializes `pairs` as a JSON object. Parts that are unchanged from the text `old` are preserved byte for byte, and
 * new members follow its layout.
 */
export function withPairs(old, pairs) {
  const broken = pairs.find(({ Value, isJSON }) => isJSON && parsed(Value) === undefined);
  if (broken) {
    throw new Error(`The value of “${broken.Key}” is no longer a number or other JSON. Fix the value, or put it in "quotes" to make it a string.`);
  }
  const before = toPairs(old);
  if (!pairs.length) return before?.length === 0 ? old : "";
  const byKey = new Map(before?.map((pair) => [pair.Key, pair]));
  const last = before?.at(-1)?.written ?? { lead: "", colon: ":", trail: "" };
  const members = pairs.map((pair, index) => {
    const same = byKey.get(pair.Key);
    const { lead, trail } = before?.[index + 1] ? before[index].written : { lead: last.lead, trail: "" };
    const { key = JSON.stringify(pair.Key), colon = last.colon } = same?.written ?? {};
    const value = isSameValue(same, pair) ? same.written.value : pair.isJSON ? pair.Value : JSON.stringify(pair.Value);
    return lead + key + colon + value + trail;
  });
  const [head, , tail] = padded(before ? old : "");
  return `${head}{${members.join(",")}${last.trail}}${tail}`;
}
