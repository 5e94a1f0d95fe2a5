// The calls that create a token, in the order of `conclave access key create`. The key comes last, so that an attempt
// that fails earlier can be repeated.

import { all, conclave, iam, unless } from "../api/services.js";
import { encodeToken } from "./app-token.js";
import { rightsOf } from "./user-rights.js";

/**
 * @typedef {{ UserName: string, AccessKeyId: string, Status: string, CreateDate: string }} Key
 * @typedef {object} Plan
 * @property {string} user
 * @property {Key[]} [keys] Oldest first. Absent if the user does not exist.
 * @property {string[]} [rights] Absent for a new user, and if the caller may not list them.
 * @property {Key} [obsoleteKey] The inactive key that must make room.
 */

/** IAM's limit, which counts inactive keys too. */
const KEYS_PER_USER_MAX = 2;
/** The errors of CreateAccessKey that prove that no key was made. */
const REFUSALS = ["AccessDenied", "LimitExceeded", "NoSuchEntity", "NoMajority", "Throttling"];

/**
 * Finds out what a token for this user takes. Changes nothing.
 * @param {string} name
 * @returns {Promise<Plan>}
 */
export async function planToken(name) {
  if (!/^[\w+=,.@-]{1,64}$/.test(name)) {
    throw new Error("The user's name is not valid. Use up to 64 letters, digits and _ + = , . @ -");
  }
  /** @type {Key[] | undefined} */
  const keys = await unless("NoSuchEntity", all(iam, "ListAccessKeys", "AccessKeyMetadata", { UserName: name }));
  if (!keys) return { user: name };
  keys.sort((one, other) => one.CreateDate.localeCompare(other.CreateDate));
  const user = keys[0]?.UserName ?? name;
  const isFull = keys.length >= KEYS_PER_USER_MAX;
  const obsoleteKey = isFull ? keys.find(({ Status }) => Status !== "Active") : undefined;
  if (isFull && !obsoleteKey) {
    throw new Error(`The user ${user} has two active keys, which is the limit. Revoke one of them first.`);
  }
  return { user, keys, obsoleteKey, rights: await rightsOf(user) };
}

/** @param {string} UserName */
async function createKey(UserName) {
  try {
    return (await iam("CreateAccessKey", { UserName })).AccessKey;
  } catch (error) {
    const { code = "", message } = /** @type {Error & { code?: string }} */ (error);
    if (REFUSALS.includes(code)) throw error;
    const advice = `Revoke any new key of ${UserName}, and try again.`;
    throw new Error(`The call failed, but may have created a key. ${advice} ${message}`.trim());
  }
}

/**
 * @param {Plan} plan
 * @param {string[]} patterns What the user is granted to read.
 * @param {import("./token-connection.js").Connection} connection
 */
export async function createToken({ user: UserName, keys, obsoleteKey }, patterns, connection) {
  // If somebody has taken the name meanwhile, this fails: nobody has reviewed that user's rights.
  if (!keys) await iam("CreateUser", { UserName });
  for (const Pattern of patterns) await conclave("EditPolicyGrant", { UserName, Right: "read", Pattern });
  const rights = await rightsOf(UserName);
  if (obsoleteKey) {
    await unless("NoSuchEntity", iam("DeleteAccessKey", { UserName, AccessKeyId: obsoleteKey.AccessKeyId }));
  }
  const key = await createKey(UserName);
  return { user: UserName, keyID: key.AccessKeyId, rights, token: await encodeToken(key, connection) };
}
