// Cancels the deletion of a secret.

import { missingRight } from "../api/rights.js";
import { conclave, secrets } from "../api/services.js";
import { putWithCurrentLogin } from "./owned-login.js";

/**
 * Fails after the restore if the secret's rotation must stay off.
 * @param {string} SecretId
 */
export async function restoreSecret(SecretId) {
  const { RotationRefusal } = await secrets("RestoreSecret", { SecretId });
  await catchUpWithOwner(SecretId);
  if (RotationRefusal) throw new Error(`The secret is restored, but its rotation stays off. ${RotationRefusal}`);
}

/**
 * Gives a follower the login that its owner's rotations have set while it was deleted.
 * @param {string} SecretId
 */
async function catchUpWithOwner(SecretId) {
  if (await missingRight(["conclave:DescribeRotation", SecretId])) return;
  const { Owner, OwnerIsNewer } = await conclave("DescribeRotation", { SecretId }).catch(() => ({}));
  if (!OwnerIsNewer) return;
  try {
    await putWithCurrentLogin(SecretId, await secrets("GetSecretValue", { SecretId }));
  } catch (error) {
    const { message } = /** @type {Error} */ (error);
    throw new Error(`The secret is restored, but may have an outdated login. Rotate ${Owner} to update it. ${message}`);
  }
}
