// A JSON parser that keeps source offsets. JSON.parse reports no line numbers, accepts duplicate keys, and rewrites
// numbers.

const TOKEN = /[ \t\r\n]+|"(?:[^"\\\n]|\\.)*"?|[{}[\],:]|[^ \t\r\n"{}[\],:]+/g;
const DEPTH_MAX = 32;

/** Splits any text, valid JSON or not, into `{ raw, at }` tokens, including white space. */
export const tokens = (text) => Array.from(text.matchAll(TOKEN), (match) => ({ raw: match[0], at: match.index }));
export const isSpace = ({ raw }) => /^[ \t\r\n]/.test(raw);
export const lineAt = (text, offset) => text.slice(0, offset).split("\n").length;

/**
 * Parses the text into a tree of `{ at, raw }` nodes. An array has `items`; an object has `members`, each with its
 * `key`. Both have `end`, the offset of the closing bracket. Other nodes have a `value`. A thrown syntax error has its
 * offset in `at`.
 */
export function parse(text) {
  const parts = tokens(text).filter((token) => !isSpace(token));
  let next = 0;

  function fail(message, token) {
    throw Object.assign(new SyntaxError(message), { at: token?.at ?? 0 });
  }

  const take = () => parts[next++] ?? fail("The text ends too early. Close all brackets.", parts.at(-1));

  function scalar(token) {
    try {
      return { ...token, value: JSON.parse(token.raw) };
    } catch {
      if (token.raw.startsWith('"')) return fail("This string lacks its closing quote, or has a tab or an invalid escape.", token);
      return fail(/^[\]},:]/.test(token.raw) ? `A value is missing before ${token.raw}` : "Put this text in double quotes.", token);
    }
  }

  function member(depth, others) {
    const token = take();
    const key = token.raw.startsWith('"') ? scalar(token) : fail("A name in double quotes belongs here.", token);
    if (others.some((other) => other.key.value === key.value)) fail(`${key.raw} occurs twice in this object.`, token);
    if (take().raw !== ":") fail(`A colon is missing after ${key.raw}.`, token);
    return { ...value(depth), key };
  }

  function value(depth) {
    const token = take();
    if (token.raw !== "{" && token.raw !== "[") return scalar(token);
    if (depth > DEPTH_MAX) fail("The brackets are nested too deeply.", token);
    const [name, closing, child] = token.raw === "{" ? ["members", "}", member] : ["items", "]", value];
    const children = [];
    while (parts[next]?.raw !== closing) {
      if (children.length) {
        const [last, comma] = [parts[next - 1], take()];
        if (/^[\]}]/.test(comma.raw)) fail(`${closing} is missing before this ${comma.raw}`, comma);
        if (comma.raw !== ",") fail("A comma is missing after this value.", last);
        if (parts[next]?.raw === closing) fail("Remove the comma after the last value.", comma);
      }
      children.push(child(depth + 1, children));
    }
    return { ...token, [name]: children, end: take().at };
  }

  const tree = value(0);
  return next < parts.length ? fail("Text follows the end of the policy.", parts[next]) : tree;
}

export const memberOf = (node, name) => node.members?.find(({ key }) => key.value === name);

function write(node, indent) {
  const children = node.members ?? node.items;
  if (!children) return node.raw;
  const closing = node.members ? "}" : "]";
  const lines = children.map((child) => `\n${indent}  ${child.key ? `${child.key.raw}: ` : ""}${write(child, `${indent}  `)}`);
  return `${node.raw}${lines.join(",")}${lines.length ? `\n${indent}` : ""}${closing}`;
}

/** Pretty-prints JSON, changing only white space. */
export const indented = (text) => write(parse(text), "");
