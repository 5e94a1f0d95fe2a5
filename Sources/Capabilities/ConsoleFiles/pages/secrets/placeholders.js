// Finds values that another tool would replace, by the rules of Placeholder.swift for .env files. Both are tested with
// the cases of Tests/Clients/support/placeholders.txt.

/** How references to other stores begin. */
const REFERENCES = [
  ...["op://", "{{ op://", "{{op://", "keeper://", "@Microsoft.KeyVault(", "{{resolve:"],
  ...["ref+vault://", "ref+awssecrets://", "ref+awsssm://"],
];
/** What templating tools put around a name, and how that name must look if passwords have the same delimiters. */
const DELIMITERS = [
  { opening: "((", closing: "))" },
  { opening: "#{", closing: "}#" },
  { opening: "#{", closing: "}" },
  { opening: "%env(", closing: ")%" },
  { opening: "%{", closing: "}" },
  { opening: "__", closing: "__", name: /^[^a-z]+$/ },
  { opening: "@", closing: "@", name: /\./ },
];
/** References that can be part of a longer value. */
const INLINE_REFERENCE = /<%=|\$\{vault:|ref\+\w+:\/\/|\{\{ *(vault_|lookup\(|secrets\.|secret:|ssm:|\.Values\.)/;

/**
 * Returns the text inside, if the whole text is enclosed in one pair of these delimiters.
 * @param {string} text
 * @param {string} opening
 * @param {string} closing
 * @returns {string | undefined}
 */
function between(text, opening, closing) {
  const rest = text.slice(opening.length);
  if (!text.startsWith(opening) || !rest.endsWith(closing)) return undefined;
  const inside = rest.slice(0, -closing.length);
  return inside.includes(closing) ? undefined : inside;
}

/**
 * @param {string} value
 * @returns {boolean}
 */
function isReference(value) {
  const isJSON = value.startsWith('{"') || value.startsWith("[");
  if (REFERENCES.some((start) => value.startsWith(start) || (isJSON && value.includes(`"${start}`)))) return true;
  const trimmed = value.trim();
  if (between(trimmed, "<path:", ">")?.includes("#")) return true;
  const expression = between(trimmed, "{{", "}}") ?? between(trimmed, "${{", "}}") ?? "";
  if (/^ *(vault_|lookup\(|secrets\.|secret:|ssm:)/.test(expression)) return true;
  if (/[ \n]/.test(trimmed)) return false;
  const vaultPath = trimmed.match(/^(?:>>)?(?:vault|bao):([a-z][\w/.-]*)#/)?.[1] ?? "";
  return vaultPath.includes("/") || /^(secret)?ref\+\w+:\/\//.test(trimmed);
}

/**
 * Whether the value has a `{{ }}` that begins with a name.
 * @param {string} value
 * @returns {boolean}
 */
function hasExpression(value) {
  for (const match of value.matchAll(/\{\{(?:[ \t.${-]|\P{ASCII})*(\w*)/gu)) {
    if (match[1].length > 1) return value.includes("}}", match.index + match[0].length);
  }
  return false;
}

/**
 * Returns "reference" for a value that only points to a secret, and "possible" for one that may be the value itself.
 * @param {string} value
 * @returns {"reference" | "possible" | undefined}
 */
export function placeholderIn(value) {
  if (isReference(value)) return "reference";
  const trimmed = value.trim();
  const isDelimited = DELIMITERS.some(({ opening, closing, name = /./ }) => {
    const inside = between(trimmed, opening, closing) ?? "";
    return /^[\w.: -]{2,}$/.test(inside) && name.test(inside);
  });
  const isExpression = between(trimmed, "{{", "}}") !== undefined && hasExpression(value);
  const hasPath = value.includes("<path:") && value.includes("#", value.indexOf("<path:"));
  const isInURL = value.includes("://") && value.includes("}}@");
  return isDelimited || isExpression || hasPath || isInURL || INLINE_REFERENCE.test(value) ? "possible" : undefined;
}
