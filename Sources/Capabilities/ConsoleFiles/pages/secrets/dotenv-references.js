// Fills in a .env value's references to earlier variables, as `conclave import env --dialect compose` does. It runs no
// command, and reads no environment.

const REFERENCE = /\$(?:\$|\(|([A-Za-z_]\w*)|\{(\w+)(:-[^{}$"'`\\\n]*)?\}|\{)/g;
const OWN_VALUE = "Write the value itself. Single quotes keep a $ as text.";

/**
 * Returns the earlier variables that a value refers to. Other names are never shown, since they may be part of a
 * password.
 * @param {string} value
 * @param {Map<string, string>} earlier
 */
export function referencesIn(value, earlier) {
  const names = [...value.matchAll(REFERENCE)].map(([, bare, braced]) => bare ?? braced);
  return [...new Set(names.filter((name) => earlier.has(name)))];
}

/**
 * Returns the value with its references filled in, or the `problem` that prevents it.
 * @param {string} value
 * @param {Map<string, string>} earlier
 * @param {number} room how many characters the references may add
 * @returns {{ value: string, problem?: string }}
 */
export function withReferencesFilled(value, earlier, room) {
  /** @type {string | undefined} */
  let problem;
  let added = 0;
  const filled = value.replace(REFERENCE, (match, bare, braced, fallback) => {
    if (match === "$$") return "$";
    const text = earlier.get(bare ?? braced);
    added += text?.length ?? 0;
    if (match === "$(") problem ??= `has $(, and the console runs no command. ${OWN_VALUE}`;
    else if (match === "${") problem ??= `has a \${ with more than a name in it. ${OWN_VALUE}`;
    else if (text === undefined) problem ??= `refers to a variable that no earlier line sets. ${OWN_VALUE}`;
    else if (fallback && !text) problem ??= `has a default for an empty variable. ${OWN_VALUE}`;
    else if (added > room) problem ??= "is too long once its references are filled in. A secret holds 64 KB.";
    return problem ? "" : (text ?? "");
  });
  return { value: filled, problem };
}
