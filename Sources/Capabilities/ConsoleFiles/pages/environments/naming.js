// Names the folders of new applications and environments so that discovery.js finds them again.
//
// A "pattern" is an application's folder with a star for the environment, such as */shop/. A "scheme" is a pattern
// with a placeholder for the application too.

import { stageOf } from "./stages.js";

const PLACEHOLDER = "{application}";
const USUAL_SCHEMES = [`*/${PLACEHOLDER}/`, `${PLACEHOLDER}/*/`];
const USUAL_ENVIRONMENTS = ["dev", "staging", "prod"];
const NAME_LENGTH_MAX = 100;

const ENVIRONMENT_NAMES = "local, dev, sandbox, preview, ci, test, int, qa, uat, staging, preprod and prod";

/** @param {string} folder */
export const rankOf = (folder) => stageOf(folder)?.rank ?? 0;

/** @type {(pattern: string, environment: string) => string} */
export const folderOf = (pattern, environment) => pattern.replace("*", () => environment);

/** @type {(scheme: string, application: string) => string} */
export const patternOf = (scheme, application) => scheme.replace(PLACEHOLDER, () => application);

/**
 * Splits a pattern into its scheme and its application, which is the last name in it.
 * @param {string} pattern
 */
export function splitPattern(pattern) {
  const [, head, application, tail] =
    pattern.match(/^(.*\/|)([^/*]+?)((?:[-_./]\*)?\/)$/) ?? pattern.match(/^(.*\*[-_.])([^/*]+)(\/)$/) ?? [];
  return application ? { scheme: head + PLACEHOLDER + tail, application } : undefined;
}

/**
 * Returns each text once, the most frequent first.
 * @param {string[]} texts
 */
function byFrequency(texts) {
  const counts = new Map();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...new Set(texts)].sort((one, other) => counts.get(other) - counts.get(one));
}

/**
 * Returns the schemes of the patterns, the most frequent first, and then the usual ones.
 * @param {string[]} patterns
 */
export function schemesOf(patterns) {
  const used = patterns.flatMap((pattern) => splitPattern(pattern)?.scheme ?? []);
  return [...new Set([...byFrequency(used), ...USUAL_SCHEMES])];
}

/**
 * Returns one name for each stage that is usual or among `labels`, in the order of promotion. The spelling that is most
 * frequent in `labels` wins.
 * @param {string[]} labels
 */
export function environmentNames(labels) {
  const names = [...byFrequency(labels), ...USUAL_ENVIRONMENTS];
  const isFirstOfStage = (/** @type {string} */ name) => names.find((other) => rankOf(other) === rankOf(name)) === name;
  return [...new Set(names.filter(isFirstOfStage))].sort((one, other) => rankOf(one) - rankOf(other));
}

/** @param {string} name */
export function checkApplicationName(name) {
  if (!name) throw new Error("The application has no name. Enter one, such as shop.");
  if (name.length > NAME_LENGTH_MAX)
    throw new Error(`The name is too long. Use at most ${NAME_LENGTH_MAX} characters.`);
  if (!/^[a-z\d]([\w.-]*[a-z\d])?$/i.test(name)) {
    throw new Error(
      "The name has characters that are not allowed. Use the letters a to z and digits, with - _ or . between them, such as web-shop.",
    );
  }
}

/**
 * Returns the environment's folder, or throws if the console would not recognize it as that of `pattern`.
 * @param {string} pattern
 * @param {string} environment
 */
export function checkedFolder(pattern, environment) {
  if (!environment) throw new Error("The environment has no name. Enter one, such as dev or prod.");
  if (stageOf(environment)?.label !== environment) {
    throw new Error(
      `The console would not recognize “${environment}” as an environment. It knows ${ENVIRONMENT_NAMES}, also with a number or a region, such as dev2 or prod-eu.`,
    );
  }
  const folder = folderOf(pattern, environment);
  const stage = stageOf(folder);
  if (stage?.pattern === pattern) return folder;
  throw new Error(
    `The console would take “${stage?.label}” for the environment of ${folder}. Choose another name or another folder.`,
  );
}
