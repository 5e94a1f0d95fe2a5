// Tells whether a revocation holds in the regions that share the account, as `conclave access revoke` does.

import { conclave } from "../api/services.js";

/** @typedef {{ UnconfirmedRegions?: { Region?: string, Reason: string }[] }} Confirmation */

/** @type {(answer: Confirmation) => string[]} */
const sentencesOf = ({ UnconfirmedRegions = [] }) =>
  UnconfirmedRegions.map(
    ({ Region, Reason }) =>
      `The access may still work in ${Region ?? "another region"}, which has not confirmed: ${Reason}.`,
  );

/**
 * Waits briefly for the regions, and returns a sentence for each that has not confirmed the account's changes.
 * @param {string} [AccessKeyId] A key that must not be active there.
 * @returns {Promise<string[]>}
 */
export async function unconfirmedRegions(AccessKeyId) {
  try {
    const { Regions } = await conclave("ConfirmRevocation", { ListOnly: true });
    return Regions.length ? sentencesOf(await conclave("ConfirmRevocation", { AccessKeyId })) : [];
  } catch (error) {
    return [`Whether other regions have this change was not checked. ${/** @type {Error} */ (error).message}`];
  }
}

/**
 * Keeps a dialog open while a region has not confirmed its change, so that its button repeats the change.
 * @param {string[] | Confirmation} result
 */
export function requireConfirmed(result) {
  const sentences = Array.isArray(result) ? result : sentencesOf(result);
  if (sentences.length) throw new Error(`This is done here. ${sentences.join(" ")} Repeat it when that is fixed.`);
}
