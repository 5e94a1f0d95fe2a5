// Asks the node whether a staged copy would end a protection of its source, and what a new secret must get to keep it.
// `conclave secret copy` asks the same (CopyProtections.swift).

import { conclave } from "../api/services.js";
import { WHOLE } from "./values.js";

/**
 * @typedef {{ sources?: string[] }} Origin `sources` are the ARNs of the stored secrets that a part comes from.
 * @typedef {object} Protection
 * @property {string[]} ended what would stop applying, in the node's words
 * @property {boolean} [targetExists] unknown if the node has not compared
 * @property {string} [KmsKeyId] for a new secret
 * @property {string} [ResourcePolicy] for a new secret
 * @typedef {object} Change see changes.js
 * @property {string} name
 * @property {Map<unknown, { after?: unknown }>} edits
 * @property {Map<unknown, Origin | undefined>} origins
 * @property {Protection} [protection]
 * @property {string[]} [dropped] the ended protections to which the person has agreed
 * @typedef {object} Comparison
 * @property {string} [Problem]
 * @property {boolean} [TargetExists]
 * @property {{ Description: string }[]} [EndedProtections]
 * @property {string} [KmsKeyId]
 * @property {string} [ResourcePolicy]
 */

const BATCH_SIZE = 100;

/**
 * Returns the stored secrets that the parts `keys` of a change were copied from, also by way of other staged copies.
 * @param {Change | undefined} change
 * @param {unknown[]} keys
 */
export function copiedFrom(change, keys) {
  if (!change) return [];
  const { edits, origins } = change;
  const edited = (keys.includes(WHOLE) ? [...edits.keys()] : keys).filter((key) => edits.get(key)?.after);
  const all = edits.has(WHOLE)
    ? [...origins.values()]
    : edited.map((key) => origins.get(origins.has(key) ? key : WHOLE));
  return [...new Set(all.flatMap((origin) => origin?.sources ?? []))];
}

/**
 * @param {object[]} Copies
 * @returns {Promise<Comparison[]>}
 */
async function ask(Copies) {
  try {
    return (await conclave("CompareSecretAccess", { Copies })).Comparisons;
  } catch (error) {
    const { code, message } = /** @type {{ code?: string, message: string }} */ (error);
    if (code !== "UnknownOperation" && code !== "AccessDenied") throw error;
    return Copies.map(() => ({ Problem: code === "AccessDenied" ? message : "the node is older than 0.14.0" }));
  }
}

/**
 * Combines the comparisons of one target. A new secret can have the key and the policy of only one source.
 * @param {Comparison[]} comparisons
 * @returns {Protection}
 */
function combine(comparisons) {
  const { KmsKeyId } = comparisons.find((each) => each.KmsKeyId) ?? {};
  const { ResourcePolicy } = comparisons.find((each) => each.ResourcePolicy) ?? {};
  const ended = comparisons.flatMap((each) => [
    ...(each.EndedProtections?.map(({ Description }) => Description) ?? [
      `nobody has checked who would gain access: ${each.Problem}`,
    ]),
    ...(each.KmsKeyId && each.KmsKeyId !== KmsKeyId
      ? [`the KMS key ${each.KmsKeyId}, since the sources have different keys`]
      : []),
    ...(each.ResourcePolicy && each.ResourcePolicy !== ResourcePolicy
      ? ["the Deny statements of one source, since the sources have different policies"]
      : []),
  ]);
  const targetExists = comparisons.find((each) => each.EndedProtections)?.TargetExists;
  return { ended: [...new Set(ended)], targetExists, KmsKeyId, ResourcePolicy };
}

/**
 * Sets the `protection` of each change.
 * @param {Change[]} changes
 */
export async function compareAccess(changes) {
  const pairs = changes.flatMap((change) => copiedFrom(change, [WHOLE]).map((SourceId) => ({ change, SourceId })));
  const comparisons = new Map(changes.map((change) => [change, /** @type {Comparison[]} */ ([])]));
  for (let start = 0; start < pairs.length; ) {
    const batch = pairs.slice(start, start + BATCH_SIZE);
    const answers = await ask(batch.map(({ change, SourceId }) => ({ SourceId, TargetId: change.name })));
    // In a large account, the node answers only the first ones.
    for (const [index, answer] of answers.entries()) comparisons.get(batch[index].change)?.push(answer);
    start += answers.length;
  }
  for (const [change, own] of comparisons) change.protection = combine(own);
}

/** @param {Change} change */
export const isAgreed = ({ protection, dropped }) =>
  Boolean(protection?.ended.every((each) => dropped?.includes(each)));

/**
 * Precedes every write. Throws if a protection would end to which the person has not agreed.
 * @param {Change} change
 * @param {boolean} exists whether the write goes to an existing secret
 */
export async function requireProtection(change, exists) {
  const isOutdated = () => !change.protection || change.protection.targetExists === !exists;
  if (isOutdated()) await compareAccess([change]);
  if (isOutdated()) throw new Error("Somebody has just created or deleted this secret. Save again.");
  if (!isAgreed(change))
    throw new Error("The copy would lose a protection. Protect the target first, or tick “Drop this protection”.");
}
