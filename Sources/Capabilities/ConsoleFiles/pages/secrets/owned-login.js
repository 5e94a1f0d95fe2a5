// Writes to a secret that holds a database login which a built-in rotation owns. The node refuses any that would replace
// the login, unless the call leaves out the member `Login` that `secrets` adds.

import { ifAllowed, secrets } from "../api/services.js";
import { h } from "../ui/dom.js";
import { checkbox, checkField } from "../ui/forms.js";

/** The members of a write that may replace the login, and of one that gets the current login. */
export const NEW_LOGIN = { Login: undefined };
export const KEEP_LOGIN = { Login: "keep" };
export const KEPT_LOGIN_TEXT = "Its database login stays as it is now, since earlier passwords no longer work.";

/** @param {any} error */
export const isLoginRefusal = (error) => error?.code === "LoginChange";

/**
 * Whether a function rotates the secret, and the cluster cannot tell what it changes.
 * @param {{ RotationEnabled?: boolean, HasOwnedLogin?: boolean, RotationSharedLogin?: boolean } | undefined} secret
 */
export const hasOpaqueRotation = (secret) =>
  Boolean(secret?.RotationEnabled && !secret.HasOwnedLogin && !secret.RotationSharedLogin);

/**
 * Creates a checkbox for a dialog, which appears once the node has refused a login. `write` runs a change, and passes it
 * the members that the person has chosen.
 */
export function newLoginChoice() {
  const [box, element] = [/** @type {HTMLInputElement} */ (checkbox({})), h("div", { hidden: true })];
  element.append(checkField("The database has this login already. Replace the current one.", box));
  /** @param {(members: object) => Promise<unknown>} change */
  async function write(change) {
    try {
      return await change(box.checked ? NEW_LOGIN : {});
    } catch (error) {
      if (isLoginRefusal(error)) element.hidden = false;
      throw error;
    }
  }
  return { element, write };
}

/**
 * Stores a value as a new version, into which the node inserts the current login.
 * @type {(SecretId: string, value: { SecretString?: string, SecretBinary?: string }) => Promise<unknown>}
 */
export function putWithCurrentLogin(SecretId, { SecretString, SecretBinary }) {
  const ClientRequestToken = crypto.randomUUID();
  return secrets("PutSecretValue", { SecretId, SecretString, SecretBinary, ClientRequestToken, ...KEEP_LOGIN });
}

/**
 * Moves AWSCURRENT from one version to another. If that would replace the login, it stores the rest of that version's
 * value as a new version, as `conclave secret rollback` does.
 * @param {string} SecretId
 * @param {string | undefined} from
 * @param {string | undefined} to
 */
export async function rollBack(SecretId, from, to, members = {}) {
  try {
    await secrets("UpdateSecretVersionStage", {
      SecretId,
      VersionStage: "AWSCURRENT",
      MoveToVersionId: to,
      RemoveFromVersionId: from,
      ...members,
    });
  } catch (error) {
    const earlier = isLoginRefusal(error) && (await ifAllowed(secrets("GetSecretValue", { SecretId, VersionId: to })));
    if (!earlier) throw error;
    await putWithCurrentLogin(SecretId, earlier);
  }
}
