// A secret's value, which is fetched only on a click.

import { ifAllowed, secrets, unless } from "../api/services.js";
import { ask, button, copy } from "../ui/actions.js";
import { address, card, quiet } from "../ui/layout.js";
import { noteIfLacking } from "../ui/rights.js";
import { needs } from "./needs.js";
import { newLoginChoice } from "./owned-login.js";
import { doubtReplacement } from "./value-doubts.js";
import { base64Editor, valueEditor } from "./value-editor.js";
import { valueView } from "./value-view.js";

export const currentVersion = (secret) => Object.entries(secret.VersionIdsToStages ?? {}).find(([, labels]) => labels.includes("AWSCURRENT"))?.[0];

/** Fetches a version's value. For a binary value, `text` is Base64. */
export async function fetchValue(secret, VersionId) {
  const value = await secrets("GetSecretValue", { SecretId: secret.ARN, VersionId });
  return { text: value.SecretString ?? value.SecretBinary, version: value.VersionId, isBinary: value.SecretString === undefined };
}

export function valueCard(secret, onShape) {
  if (secret.DeletedDate) return card("Secret value", [], quiet("Restore the secret to read its value."));
  const editor = (label, options) => secret.isEditable && button(label, () => edit(secret), { ...options, needs: needs(secret, "PutSecretValue") });
  const isEmpty = secret.Name && !currentVersion(secret);
  if (isEmpty) return card("Secret value", editor("Set a value", { tone: "primary" }), quiet("This secret has no value yet."));
  const reading = needs(secret, "GetSecretValue");
  const { place, toggle } = valueView(() => fetchValue(secret), { needs: reading, onShape });
  const copier = button("Copy", () => copy(fetchValue(secret).then((value) => value.text)), { of: "value", needs: reading });
  const limit = secret.isEditable && noteIfLacking(needs(secret, "PutSecretValue"), () => "You may not change this value. Ask an administrator for a grant to write it.");
  return card("Secret value", [toggle, copier, editor("Edit", { of: "value" })], place, limit);
}

/** Returns the version ID of an unfinished rotation, if any. */
export function pendingVersion(secret) {
  const isPending = (labels) => labels.includes("AWSPENDING") && !labels.includes("AWSCURRENT") && !labels.includes("AWSPREVIOUS");
  return Object.entries(secret?.VersionIdsToStages ?? {}).find(([, labels]) => isPending(labels))?.[0];
}

/** Returns the page that shows the result of the login check after a change by hand, if the secret rotates. */
export const checkAddress = (secret) => secret.RotationEnabled && address("secrets", secret.Name, "rotation");

const latestVersion = async (secret, described) => (described ? currentVersion(described) : (await fetchValue(secret)).version);

async function edit(secret) {
  // The secret may have no value yet, and the caller may be allowed to write it but not read it.
  const old = await unless("ResourceNotFound", ifAllowed(fetchValue(secret)));
  const editor = old?.isBinary ? base64Editor(old.text) : valueEditor(old?.text ?? "", { isMasked: true });
  // Remember every request token: an attempt without a response may still have been stored, and its token can be reused
  // only for the same text.
  const tokens = [];
  let sent, warnedOf;
  const newLogin = newLoginChoice();

  async function change(doubts) {
    const text = editor.read(doubts);
    doubtReplacement(old, { text }, doubts, "The stored value");
    doubts.refuse();
    const value = old?.isBinary ? { SecretBinary: text } : { SecretString: text };
    const described = await ifAllowed(secrets("DescribeSecret", { SecretId: secret.ARN }));
    if (old && ![old.version, ...tokens].includes(await latestVersion(secret, described))) {
      throw new Error("The secret's value has changed since you began. Cancel, and edit the new value.");
    }
    const pending = pendingVersion(described);
    // A built-in database function continues with the saved settings.
    if (pending && pending !== warnedOf && !described.HasOwnedLogin) {
      warnedOf = pending;
      const risk = "A rotation has not finished, and the database may have its new password already. Saving abandons that rotation.";
      throw new Error(`${risk} Cancel and look at the Rotation tab, or save again to store this value.`);
    }
    if (text !== sent) tokens.push(crypto.randomUUID());
    sent = text;
    await newLogin.write((members) => secrets("PutSecretValue", { SecretId: secret.ARN, ClientRequestToken: tokens.at(-1), ...value, ...members }));
  }

  const hint = old ? "Saving makes a new version. The old one stays under Versions." : "What you enter becomes the whole value.";
  const content = [quiet(hint), editor.element, newLogin.element];
  ask({ title: "Edit the value", content, change, done: "The new value is current.", next: () => checkAddress(secret) });
}
