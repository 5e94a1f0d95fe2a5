// Audit trail lookups for a secret.

import { caller, lookUp, roleOf } from "../audit/records.js";

export { trailProblem } from "../audit/records.js";

/**
 * The search window around a version's creation time, which is the time of the call that created it or of the start of
 * its rotation.
 */
const [SECONDS_BEFORE, SECONDS_AFTER] = [2, 60];

/** Returns who created a version, or undefined if the call is not in the audit trail. */
export async function makerOf(secret, { VersionId, CreatedDate }) {
  const { records } = await lookUp("VersionId", VersionId, { StartTime: CreatedDate - SECONDS_BEFORE, EndTime: CreatedDate + SECONDS_AFTER });
  const writes = records.filter((record) => ["CreateSecret", "PutSecretValue", "UpdateSecret"].includes(record.eventName));
  const first = writes.findLast((record) => record.resources.some((resource) => resource.ARN === secret.ARN));
  return first && [caller(first), roleOf(first)].filter(Boolean).join(" as ");
}

export const activityTab = async (secret) => (await import("../audit/activity.js")).activityCard(secret.ARN);
