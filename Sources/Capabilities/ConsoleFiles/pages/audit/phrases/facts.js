// What an audit record tells about its call, for the conditions and placeholders of phrases.

import { resourceCount } from "../records.js";

/**
 * @typedef {object} AuditRecord
 * @property {string} outcome
 * @property {boolean} readOnly
 * @property {boolean} [takesBack] Set by a list whose older records show that the version was current before.
 * @property {{ access: string, pattern: string }} [grant] Set if the call wrote exactly a grant's policy.
 * @property {string[]} secrets
 * @property {{ ARN: string, type: string, accountId: string }[]} resources
 * @property {Record<string, any> | null} requestParameters
 * @property {{ versionId?: string } | null} responseElements
 * @property {Record<string, any>} additionalEventData
 */

/**
 * Returns the record's parameters and details, and what follows from them. Any of them may be absent: a record has no
 * parameters if they were malformed, or if the caller is in another account.
 * @param {AuditRecord} record
 * @returns {Record<string, any>}
 */
export function factsOf(record) {
  const { outcome, readOnly, grant, requestParameters, responseElements, additionalEventData } = record;
  const given = { ...requestParameters, ...additionalEventData };
  const { versionStages, versionStage, moveToVersionId: to, removeFromVersionId: from } = given;
  const isAnswered = outcome === "ok" || outcome === "partly denied";
  const valueCount = given.versionsRead?.length ?? 0;
  return {
    ...given,
    ...(grant && { right: grant.access, pattern: grant.pattern }),
    readOnly,
    isShortBatch: isAnswered && (valueCount === 0 || valueCount < resourceCount(record)),
    isDraft: Array.isArray(versionStages) && !versionStages.includes("AWSCURRENT"),
    wroteVersion: responseElements?.versionId,
    takesBack: record.takesBack,
    changesCurrent: versionStage === "AWSCURRENT" && to && to !== from,
    removesLabel: from && !to,
    rotatesLater: given.rotateImmediately === false,
    forcesEnding: given.endPrevious && given.force,
    isUnchanged: outcome === "ok" && given.changed === "false",
    replacesGrant: given.right && given.removePolicyName,
    activates: given.status === "Active",
    deactivates: given.status === "Inactive",
    isDryRun: given.dryRun === true || given.invocationType === "DryRun",
  };
}
