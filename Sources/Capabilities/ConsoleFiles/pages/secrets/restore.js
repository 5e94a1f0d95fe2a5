// Cancels the deletion of a secret.

import { missingRight } from "../api/rights.js";
import { conclave, secrets } from "../api/services.js";
import { KEEP_LOGIN } from "./owned-login.js";

/**
 * Also gives a follower the login that its owner's rotations have set while it was deleted.
 * @param {string} SecretId
 */
export async function restoreSecret(SecretId) {
  await secrets("RestoreSecret", { SecretId });
  if (await missingRight(["conclave:DescribeRotation", SecretId])) return;
  const { Owner, OwnerIsNewer } = await conclave("DescribeRotation", { SecretId }).catch(() => ({}));
  if (!OwnerIsNewer) return;
  try {
    const { SecretString, SecretBinary } = await secrets("GetSecretValue", { SecretId });
    await secrets("PutSecretValue", {
      SecretId,
      SecretString,
      SecretBinary,
      ClientRequestToken: crypto.randomUUID(),
      ...KEEP_LOGIN,
    });
  } catch (error) {
    const { message } = /** @type {Error} */ (error);
    throw new Error(`The secret is restored, but may have an outdated login. Rotate ${Owner} to update it. ${message}`);
  }
}
