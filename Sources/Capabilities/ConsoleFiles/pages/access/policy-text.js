// Works on policy text: appends statements, and finds the line that a node's error message refers to.

import { indented, lineAt, memberOf, parse } from "./json.js";

const VERSION = "2012-10-17";

/** Pretty-prints a policy that was stored as a single line. Returns other text unchanged. */
export function readable(text) {
  try {
    return text.includes("\n") ? text : indented(text);
  } catch {
    return text;
  }
}

/** Serializes to JSON, escaping characters above U+00FF, since IAM accepts them only as escapes. */
const escaped = (value) => JSON.stringify(value).replace(/[^\0-\xff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** Appends the statements that `text` does not already contain. `text` may be empty. */
export function withStatements(text, statements) {
  if (!text.trim()) return indented(escaped({ Version: VERSION, Statement: statements }));
  const tree = parse(text);
  const list = memberOf(tree, "Statement");
  if (!list?.items && !list?.members) throw new Error("The policy has no list Statement. Add one, or clear the text.");
  const own = (list.items ?? [list]).map((node) => text.slice(node.at, node.end ? node.end + 1 : node.at + node.raw.length));
  const known = own.map((statement) => escaped(JSON.parse(statement)));
  const added = statements.map(escaped).filter((statement) => !known.includes(statement));
  // In the older policy version `${` is plain text, so upgrading the version automatically could change the meaning of
  // other statements.
  if (memberOf(tree, "Version")?.value !== VERSION && added.join().includes("${")) throw new Error(`This needs a policy of the Version ${VERSION}.`);
  return indented(`${text.slice(0, list.at)}[${[...own, ...added].join()}]${text.slice(list.end + 1)}`);
}

const within = (node) => (node ? [node, ...(node.members ?? node.items ?? []).flatMap(within)] : []);
const elements = (statements, name) => statements.flatMap((each) => [memberOf(each, name), memberOf(each, `Not${name}`)]).filter(Boolean);
const strings = (statements, name) => elements(statements, name).flatMap(within).filter(({ value }) => typeof value === "string");
const lacking = (statements, name) => statements.find((each) => !elements([each], name).length);
const spelled = (nodes, text) => nodes.flatMap(within).find((node) => node.value === text || node.key?.value === text);
const only = (nodes) => (nodes.length === 1 ? nodes[0] : undefined);

/** Returns the nodes that need a service prefix: actions and condition keys. */
function prefixedNames(statements) {
  const keys = elements(statements, "Condition").flatMap((each) => each.members ?? []).flatMap((operator) => operator.members ?? []);
  return [...strings(statements, "Action"), ...keys.map(({ key }) => key)].filter(({ value }) => value !== "*");
}

function repeatedSid(statements) {
  return strings(statements, "Sid").find((sid, index, sids) => sid.value && sids.findIndex(({ value }) => value === sid.value) < index);
}

function publicPrincipal(statements) {
  return strings(statements.filter((each) => memberOf(each, "Effect")?.value === "Allow"), "Principal").find(({ value }) => value === "*");
}

/**
 * AWS's error messages rarely give a location. Each entry pairs a message pattern with a function that finds the
 * offending JSON node from the statements, the match and the document.
 */
const REFUSALS = [
  [/"(.*)" is not (?:valid\. |an element|a principal)/, (all, [, text], tree) => spelled([...all, tree], text)],
  [/(?:Invalid principal in policy: "AWS":|The Deny for )"(.*)"/, (all, [, text]) => spelled(elements(all, "Principal"), text)],
  [/Resource (.*) must be in ARN format|for resource "(.*)"/, (all, [, one, other]) => spelled(elements(all, "Resource"), one ?? other)],
  [/supplies the condition key (\S+)\. /, (all, [, key]) => spelled(elements(all, "Condition"), key)],
  [/trusted principal (\S+) must evaluate/, (all, [, name]) => spelled(elements(all, "Principal"), name)],
  [/Version must be|must be version/, (all, match, tree) => memberOf(tree, "Version") ?? tree],
  [/must contain actions/, (all) => lacking(all, "Action")],
  [/must contain resources/, (all) => lacking(all, "Resource")],
  [/Missing required field (\w+)/, (all, [, name]) => lacking(all, name)],
  [/Has prohibited field (\w+)/, (all, [, name]) => elements(all, name)[0]],
  [/should not specify a principal/, (all) => elements(all, "Principal")[0]],
  [/must be unique/, repeatedSid],
  [/prefaced by a vendor/, (all) => prefixedNames(all).find(({ value }) => !value.includes(":"))],
  [/only one colon/, (all) => prefixedNames(all).find(({ value }) => value.split(":").length > 2)],
  [/Vendor (.*) is not valid/, (all, [, vendor]) => prefixedNames(all).find(({ value }) => value.startsWith(`${vendor}:`))],
  [/may only specify STS/, (all) => strings(all, "Action").find(({ value }) => !/^sts:/i.test(value))],
  [/grants Public access|Principal "\*" with/i, publicPrincipal],
  [/unsupported principal/, (all) => only(strings(all, "Principal"))],
  [/A condition has a value/, (all) => only(elements(all, "Condition"))],
  [/: (\w+) must be /, (all, [, name]) => only(elements(all, name))],
];

/** Returns the line of `text` that an error message refers to, or undefined if it cannot be determined. */
export function refusedLine(text, message) {
  const line = message.match(/\bLine (\d+), column/)?.[1];
  if (line) return Number(line);
  const foreign = text.search(/[^\0-\xff]/);
  if (foreign >= 0 && /Document is invalid.* printable ASCII/.test(message)) return lineAt(text, foreign);
  const tree = parse(text);
  const list = memberOf(tree, "Statement");
  const statements = list?.items ?? (list ? [list] : []);
  const named = statements[message.match(/\bStatement (\d+): /)?.[1] - 1];
  const [sentence, find] = REFUSALS.find(([each]) => each.test(message)) ?? [];
  const node = find?.(named ? [named] : statements, message.match(sentence), tree) ?? named;
  return node && lineAt(text, (node.key ?? node).at);
}
