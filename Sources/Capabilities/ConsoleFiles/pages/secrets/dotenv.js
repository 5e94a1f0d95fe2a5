// Parses a .env file by the rules of `conclave import env` without a dialect (docs/use/import.md): syntax that tools
// interpret differently is rejected. Messages give only line numbers, since even what looks like a name may be part of
// a secret value. Only a well-formed assignment with a reference or placeholder is named.

import { referencesIn, withReferencesFilled } from "./dotenv-references.js";
import { placeholderIn } from "./placeholders.js";

const LENGTH_MAX = 256 * 1024;
const PROBLEMS_MAX = 5;
const ASSIGNMENT = /(export[ \t]+|(?!export[ \t]))([\w.-]+)([ \t]*)=/y;
const QUOTED = /[ \t]*("[^"\\]*(?:\\[^][^"\\]*)*"|'[^']*'|`[^`]*`)([^\n]*)/y;
/** Prefixes of values encrypted by sops, dotenvx, Ansible Vault, age and other tools. */
const ENCRYPTED = [
  ...["ENC[AES256_GCM,", "encrypted:", "!vault |", "EJ[1:", "ENC[PKCS7,", "ENC[GPG,", "ENC(", "{cipher}", "vault:v1:", "$ANSIBLE_VAULT;", "Salted__"],
  ...["age-encryption.org/", "-----BEGIN AGE ENCRYPTED FILE-----", "-----BEGIN PGP MESSAGE-----", "U2FsdGVkX1", "eyJpdiI6"],
];
/** A `$NAME` that looks like a variable of the environment, and not like a part of a password or a hash. */
const OUTSIDE_REFERENCE = /(?<![^ @:/=,;])\$(HOME|PATH|PWD|USER|USERNAME|PASSWORD|HOST|HOSTNAME|PORT|[A-Z][A-Z\d]+(_[A-Z\d]+)+)(?![^ @:/=,;.?&-])/;
const KEEP_TEXT = "or put the value in single quotes to keep the text";
const SEVERAL_LINES = "seems to belong to a value of several lines. Put all of that value in quotes.";

const ambiguous = (what) => `${what}, which tools read differently. Write the value in single quotes.`;
const occurrences = (text, character) => text.split(character).length - 1;
const trimmed = (text) => text.replace(/(?<![ \t])[ \t]+$/, "");

function matchAt(pattern, text, position) {
  pattern.lastIndex = position;
  return pattern.exec(text);
}

const lineAt = (text, position) => matchAt(/[^\n]*/y, text, position)[0];

/** Decodes a file as UTF-8, or as UTF-16 if its byte order mark says so, as Windows editors write it. */
export async function textOfFile(file) {
  if (file.size > 2 * LENGTH_MAX) throw new Error("This file is too large: a secret holds 64 KB. Choose another file.");
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = bytes[0] === 0xfe ? "utf-16be" : bytes[0] === 0xff ? "utf-16le" : "utf-8";
  if (encoding === "utf-8" && bytes.includes(0)) throw new Error("This file has zero bytes, as UTF-16 without a byte order mark has. Save it as UTF-8.");
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error("This file is not text in UTF-8 or UTF-16. Decrypt it if it is encrypted, or save it as UTF-8.");
  }
}

/**
 * Parses the text. The returned `variables` maps names to values in file order, and is valid only if `problems` is
 * empty. References to earlier variables are filled in only if it `fillsReferences`; `references` describes each value
 * for which that works. A line that can be read, but may mean something else, is added to `doubts`.
 */
export function readDotenv(source, doubts, { fillsReferences } = {}) {
  const [variables, firstLines, problems] = [new Map(), new Map(), []];
  /** `resolved` has the values as they are once references are filled in. */
  const [resolved, references] = [new Map(), []];
  let room = LENGTH_MAX;

  /** Returns the statement with its references filled in, or with the problem that they cause. */
  function resolve(statement) {
    const { line, name, value, problem, isLiteral } = statement;
    if (problem) return statement;
    const sources = referencesIn(value, resolved).join(", ");
    const isReference = !isLiteral && /\$[{(]/.test(value);
    const doubt = (cause) => doubts.add(cause, `Line ${line} (${name})`);
    if (isLiteral && referencesIn(value.replace(/\$(?!\{)/g, " "), resolved).length) {
      doubt("has single quotes, so its reference to an earlier variable stays as text; use double quotes to fill it in");
    }
    const filled = !isLiteral && (sources || isReference) && withReferencesFilled(value, resolved, room);
    if (filled?.problem && (isReference || fillsReferences)) return { line, problem: `(${name}) ${filled.problem}` };
    const isFillable = filled && !filled.problem;
    resolved.set(name, isFillable ? filled.value : value);
    if (isFillable) {
      room -= filled.value.length;
      references.push(sources ? `${name} from ${sources}` : name);
      if (fillsReferences) return { ...statement, value: filled.value };
    }
    if (isReference) return { line, problem: `(${name}) refers to ${sources || "a variable"}. Choose Fill in references, or write the value itself.` };
    if (filled) doubt(`refers to an earlier variable, which only some tools fill in; ${isFillable ? "choose Fill in references" : "write the value itself"}, ${KEEP_TEXT}`);
    else if (!isLiteral && OUTSIDE_REFERENCE.test(value)) doubt(`has a $NAME, which only some tools fill in; write the value itself, ${KEEP_TEXT}`);
    return statement;
  }

  if (source.length > LENGTH_MAX) problems.push("The text is too long: a secret holds 64 KB.");
  if (source.includes("\0")) problems.push("The text has zero bytes. Save the file as UTF-8 text.");
  if (source.trimStart().startsWith("#/-------------------.env.vault")) problems.push("The file is encrypted by dotenv-vault. Decrypt it first.");
  for (const statement of problems.length ? [] : statements(source.replace(/\r\n?/g, "\n"))) {
    const { line, name, value, problem } = resolve(statement);
    const refuse = (reason) => problems.push(`Line ${line} ${reason}`);
    const placeholder = !problem && placeholderIn(value);
    if (problem) refuse(problem);
    else if (ENCRYPTED.some((mark) => value.startsWith(mark))) refuse("has a value that is still encrypted. Decrypt the file first.");
    else if (placeholder === "reference") refuse("has a reference or placeholder in place of its value. Write the value itself.");
    else if ((variables.get(name) ?? value) !== value) refuse(`gives the variable of line ${firstLines.get(name)} another value. Delete one.`);
    else {
      if (placeholder) doubts.add("seems to have a placeholder; write the value itself", `Line ${line} (${name})`);
      if (!variables.has(name)) firstLines.set(name, line);
      variables.set(name, value);
    }
    if (problems.length === PROBLEMS_MAX) break;
  }
  return { variables, problems, references };
}

/**
 * Yields the file's statements. Each has `line`, `end`, and either a `problem` or a `name` and `value`. For an unquoted
 * value, `open` holds its text.
 */
function* statements(text) {
  const absentEndings = new Set();
  for (let [position, line, above] = [0, 1]; position < text.length; ) {
    const start = position + matchAt(/[ \t\uFEFF]*/y, text, position)[0].length;
    const rest = lineAt(text, start);
    let statement = { end: start + rest.length };
    if (rest && !rest.startsWith("#")) {
      statement = continues(trimmed(rest), above) ? { ...statement, problem: SEVERAL_LINES } : assignment(text, start);
      const ending = blockEnding(statement.open ?? "");
      const last = ending && !absentEndings.has(ending.source) && matchAt(ending, text, statement.end);
      if (ending && !last) absentEndings.add(ending.source);
      if (last || (ending && statement.open.startsWith("-----BEGIN "))) statement.problem = SEVERAL_LINES;
      if (last) statement.end = ending.lastIndex + lineAt(text, ending.lastIndex).length;
      yield { ...statement, line };
    }
    line += occurrences(text.slice(position, statement.end), "\n") + 1;
    [position, above] = [statement.end + 1, statement.open];
  }
}

function assignment(text, start) {
  const head = matchAt(ASSIGNMENT, text, start);
  if (!head) return { end: start + lineAt(text, start).length, problem: "is not NAME=VALUE. Put a value of several lines in quotes." };
  const [{ length }, exported, name, gap] = head;
  const quoted = matchAt(QUOTED, text, start + length);
  if (quoted) return { name, end: start + length + quoted[0].length, ...quotedValue(quoted[1][0], quoted[1].slice(1, -1), quoted[2]) };
  const rest = lineAt(text, start + length);
  const [beforeComment] = rest.split(/[ \t]#/, 1);
  const written = trimmed(beforeComment);
  const value = written.replace(/^[ \t]+/, "");
  const isShell = /^[A-Za-z_]\w*$/.test(name) && !gap;
  const problem = unquotedProblem(value, beforeComment !== rest) ?? (isShell ? shellDoubt(written, exported) : undefined);
  return { name, value, problem, open: value, end: start + length + rest.length };
}

function quotedValue(mark, inner, behind) {
  if (!/^([ \t]+#|[ \t]*$)/.test(behind)) return { problem: "has a value with more text behind its closing quotation mark. A mark may be missing." };
  if (mark === "'") return { value: inner, isLiteral: true };
  if (mark === "`" || occurrences(inner, "`") > 1) return { problem: ambiguous("has backticks") };
  if (/\\[abfrtv\\'$`\n]/.test(inner)) return { problem: ambiguous("has a backslash escape") };
  return { value: inner.replaceAll("\\n", "\n").replaceAll('\\"', '"') };
}

function unquotedProblem(value, hasComment) {
  const hasOpenQuote = () => /["'`]/.test(value.replace(/\\[^]?|"(?:[^"\\]|\\[^])*"|'[^']*'|`(?:[^`\\]|\\[^])*`/g, ""));
  if (/^["']/.test(value)) return "has a quotation mark that nothing closes. Add the closing one.";
  if (/^[‘’“”]/.test(value)) return "has typographic quotation marks, which no tool reads. Write ' or \".";
  if (/^#([ \t]|$)/.test(value) || (hasComment && !value)) return "has a comment in the place of its value. Write the value, or delete the comment.";
  if (/^[\p{White_Space}\x1c-\x1f]|[\p{White_Space}\x1c-\x1f](#|$)/u.test(value)) return ambiguous("has unusual white space around its value");
  if (hasComment && hasOpenQuote()) return ambiguous("has a # behind an open quotation mark");
  return undefined;
}

/** Returns a problem for text that a shell accepts but interprets differently from other tools. */
function shellDoubt(text, isExported) {
  if (/^(\{".*\}|\[.*\])$/s.test(text) && occurrences(text, '"') > 1) return undefined;
  const doubts = {
    "has a backslash outside quotes": text.includes("\\"),
    "has quotes or backticks inside its value": [..."\"'`"].some((mark) => occurrences(text, mark) > 1),
    "has ~ for a home directory": /^~(\/|$)|:~\//.test(text),
    "has a value in parentheses": /^\(.*\)$/s.test(text),
    "ends with a semicolon": text.endsWith(";"),
    "has a second assignment": /[ \t;]([A-Za-z_]\w*=|export\b)/.test(text),
    "has “export” and a space outside quotes": isExported && /[ \t]/.test(text),
  };
  const doubt = Object.keys(doubts).find((what) => doubts[what]);
  return doubt && ambiguous(doubt);
}

/** Returns a regular expression that finds the last line of an unquoted PEM key or JSON text starting with `open`. */
function blockEnding(open) {
  if (open.includes("-----BEGIN ") && !open.includes("-----END ")) return /-----END /g;
  return { "{": /\n\}/g, "[": /\n\]/g, "(": /\n\)/g }[open.at(-1)];
}

/**
 * Whether a line that looks like an assignment really continues the unquoted value `above`, either after a backslash or
 * as the last line of Base64.
 */
function continues(line, above = "") {
  if (above.match(/(?<!\\)\\*$/)[0].length % 2) return true;
  const [, digits, padding] = line.match(/^([\w+/-]+)(=+)$/) ?? [];
  if (!digits) return false;
  const [tail] = above.match(/(?<![\w+/-])[\w+/-]*$/);
  const before = /^[\da-f]*$/i.test(tail) ? 0 : tail.length;
  const isMixedCase = /[A-Z]/.test(digits) && /[a-z]/.test(digits);
  // Tools wrap Base64 at a multiple of four, and editors at any column. The unused bits of the last digit are zero.
  const isComplete = line.length % 4 === 0 || (before >= 40 && (before + line.length) % 4 === 0);
  const isWellFormed = isComplete && (padding === "=" ? "AEIMQUYcgkosw048" : "AQgw").includes(digits.at(-1));
  if (!isMixedCase && digits.includes("_")) return before >= 12 && isWellFormed && (padding !== "=" || line.length === 4);
  const isLong = digits.length >= 10 && isMixedCase;
  if (padding !== "=") return before >= 12 || isLong || (isWellFormed && (before >= 4 || digits.length >= 10));
  return before >= 12 ? isWellFormed || isLong : isWellFormed && isLong;
}
