// Finds the permissions that the caller definitely lacks. This is only a hint: the node authorizes every real call, so
// buttons stay visible if the check fails.

import { conclave } from "./services.js";

const QUESTIONS_MAX = 100;
const PATIENCE_MILLISECONDS = 500;
const answers = new Map();
let waiting = [];

/**
 * Returns the first action that the caller lacks, or undefined. `needs` is `[action, resource]`, or a list of such
 * pairs. If `resource` is a list, the action counts as missing only if it is missing on every resource.
 */
export async function missingRight(needs) {
  const pairs = typeof needs[0] === "string" ? [needs] : needs.filter(Boolean);
  return (await Promise.all(pairs.map(ask))).find(Boolean);
}

/** Whether the caller may have at least one of the permissions, each given as `[action, resource]`. */
export const mayUseAny = async (pairs) => !(await Promise.all(pairs.map(ask))).every(Boolean);

async function askAboutEach(action, resources) {
  if (resources.length > QUESTIONS_MAX) return undefined;
  const missing = await Promise.all(resources.map((resource) => ask([action, resource])));
  return missing.every(Boolean) ? missing[0] : undefined;
}

function ask([Action, Resource]) {
  if (Array.isArray(Resource)) return askAboutEach(Action, Resource);
  const key = `${Action} ${Resource}`;
  if (!answers.has(key)) {
    if (!waiting.length) setTimeout(send);
    answers.set(key, new Promise((resolve) => waiting.push({ question: { Action, Resource: Resource || undefined }, resolve })));
  }
  return answers.get(key);
}

async function send() {
  const all = waiting;
  waiting = [];
  while (all.length) {
    const batch = all.splice(0, QUESTIONS_MAX);
    const { Answers = [] } = await conclave("ListMissingRights", { Questions: batch.map(({ question }) => question) }).catch(() => ({}));
    for (const { Problem } of Answers) if (Problem) console.warn(Problem);
    batch.forEach(({ resolve }, index) => resolve(Answers[index]?.Missing));
  }
}

export const forgetRights = () => answers.clear();

/** Waits briefly for pending permission checks, so that buttons do not change state after the page is shown. */
export const rightsKnown = () => Promise.race([Promise.all(answers.values()), new Promise((resolve) => setTimeout(resolve, PATIENCE_MILLISECONDS))]);
