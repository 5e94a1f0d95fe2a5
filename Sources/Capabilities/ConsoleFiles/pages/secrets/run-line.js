// The `conclave run` commands that the console shows. They give a program its variables under their stored names, by
// the rule of `conclave import env` (RunLine.swift). Tests/Console/test_run_line.py compares the two, and runs both.

/** @param {string} text */
export const shellWord = (text) =>
  /^[\w/+.@:-][\w/+=.@:-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

/** What a program gets from `groupRunLine`. */
export const GROUP_RESULT =
  "each variable under its stored name, except one that can steer a program, such as PATH, which the command reports";

/**
 * Returns the command that sets a variable for each member of a JSON secret, and for each secret in a folder.
 * @param {[string, string][]} sources pairs of --secret or --prefix, and a name
 * @param {string[]} more further options
 */
export function groupRunLine(sources, ...more) {
  // As a word of its own, a name with a leading hyphen would be taken for an option.
  const selection = sources.map(([option, name]) => `${option}${name.startsWith("-") ? "=" : " "}${shellWord(name)}`);
  return ["conclave run", ...selection, "--names keep", ...more, "-- ./app"].join(" ");
}

/**
 * Returns the variable for a member's key, or for the last part of a secret's or parameter's name. `--env` takes only a
 * shell's names, so any other is written as `conclave run` derives it: api-key becomes API_KEY.
 * @param {string} name
 * @param {string} [key]
 */
export function variableOf(name, key) {
  const stored = key ?? name.match(/([^/]+)\/*$/)?.[1] ?? name;
  return /^[A-Za-z_]\w*$/.test(stored) ? stored : stored.replace(/\W/gu, "_").toUpperCase().replace(/^\d/, "_$&");
}

/**
 * Returns the command that sets one variable.
 * @param {string} variable
 * @param {string} reference
 */
export const variableRunLine = (variable, reference) =>
  `conclave run --env ${shellWord(`${variable}=${reference}`)} -- ./app`;
