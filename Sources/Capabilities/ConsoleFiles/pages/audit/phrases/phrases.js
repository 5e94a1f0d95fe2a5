// What each audit action says about its caller. Tests/Console/test_audit_sentences.py requires a phrase for every action.
//
// A phrase starts with a verb of verbs.js in the past tense, and follows the caller's name. Two kinds of phrase report a
// fault, and stay the same for every outcome: one that starts with "could not", and a whole sentence with its subject.
//
// `{role}` becomes "the role NAME", or "a role" if the record names none. `{region:from}` takes the name from the
// record's parameter or detail `from`. placeholders.js has the others.
//
// An action with several meanings maps conditions to phrases, and the first that holds is used. A condition is the name
// of a parameter, of a detail, or of a fact that facts.js derives. The last condition is `otherwise`.

import { cloudtrail, conclave } from "./conclave.js";
import { events } from "./events.js";
import { lambda } from "./functions.js";
import { iam, sts } from "./identities.js";
import { kms } from "./keys.js";
import { secretsmanager, ssm } from "./secrets.js";

/** @typedef {Record<string, string | Record<string, string>>} Phrases */

/** @type {Record<string, Phrases>} */
const SERVICES = { cloudtrail, conclave, iam, kms, lambda, secretsmanager, ssm, sts };

/** The phrases by `service:Operation` for API calls, and by name alone for other actions. */
export const PHRASES = new Map([
  ...Object.entries(events),
  ...Object.entries(SERVICES).flatMap(([service, phrases]) =>
    Object.entries(phrases).map(([name, phrase]) => /** @type {const} */ ([`${service}:${name}`, phrase])),
  ),
]);

/**
 * Returns undefined for an action that only a newer node knows.
 * @param {{ eventSource: string, eventName: string }} record
 * @param {Record<string, unknown>} facts
 */
export function phraseOf({ eventSource, eventName }, facts) {
  const phrase = PHRASES.get(`${eventSource.split(".")[0]}:${eventName}`) ?? PHRASES.get(eventName);
  if (typeof phrase !== "object") return phrase;
  return phrase[Object.keys(phrase).find((condition) => facts[condition]) ?? "otherwise"];
}
