// The page of one KMS key.

import { documentCard } from "../access/policy-card.js";
import { kms } from "../api/services.js";
import { ask, button, changeButton, copyable } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, input } from "../ui/forms.js";
import { badge, card, facts, heading, link, quiet, time } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";

const STATES = { Enabled: ["Enabled", "good"], Disabled: ["Disabled", "warn"], PendingDeletion: ["Scheduled for deletion", "bad"] };

const USAGES = { ENCRYPT_DECRYPT: "Encrypts", SIGN_VERIFY: "Signs", GENERATE_VERIFY_MAC: "Computes MACs" };

const encrypts = (key) => key.KeyUsage === "ENCRYPT_DECRYPT";

const needing = (key, operation) => ({ needs: [`kms:${operation}`, key.Arn] });

/** Returns a key's metadata, plus its `name` and either `rotation` or `rotationError`. */
export async function describeKey(id, aliases = []) {
  const { KeyMetadata: key } = await kms("DescribeKey", { KeyId: id });
  const name = aliases.find((alias) => alias.TargetKeyId === key.KeyId)?.AliasName ?? key.KeyId;
  if (!encrypts(key)) return { ...key, name };
  try {
    return { ...key, name, rotation: await kms("GetKeyRotationStatus", { KeyId: key.KeyId }) };
  } catch (rotationError) {
    return { ...key, name, rotationError };
  }
}

export const stateOf = ({ KeyState }) => (KeyState ? badge(...(STATES[KeyState] ?? [KeyState])) : "You may not see this");

export const purposeOf = (key) => (key.KeyUsage ? [USAGES[key.KeyUsage], !encrypts(key) && h("small", key.KeySpec)] : "–");

export function rotationOf({ rotation }) {
  if (!rotation) return "–";
  return rotation.KeyRotationEnabled ? `Every ${rotation.RotationPeriodInDays} days` : "Off";
}

export async function keyPage(id, aliases) {
  const key = await describeKey(id, aliases);
  const isOwn = key.KeyManager === "CUSTOMER";
  const call = (operation, members) => kms(operation, { KeyId: key.KeyId, ...members });
  const details = facts({
    State: stateOf(key),
    Purpose: USAGES[key.KeyUsage],
    "Key spec": key.KeySpec,
    Algorithms: (key.SigningAlgorithms ?? key.MacAlgorithms)?.join(", "),
    "Managed by": isOwn ? "This account" : "The cluster",
    Created: time(key.CreationDate),
    "Deleted on": time(key.DeletionDate),
    ARN: h("code", key.Arn),
  });
  const policy = await attempt(async () => {
    const { Policy } = await call("GetKeyPolicy", { PolicyName: "default" });
    const save = (text, members) => call("PutKeyPolicy", { PolicyName: "default", Policy: text, ...members });
    return documentCard("Key policy", Policy, isOwn && save, needing(key, "PutKeyPolicy"));
  });
  return [
    heading(key.name, { above: link("All keys", "keys"), below: key.Description }),
    card("Details", isOwn && stateActions(key, call), details),
    encrypts(key) && (key.rotation ? rotationCard(key, isOwn && key.Enabled, call) : card("Rotation", [], problem(key.rotationError))),
    key.SigningAlgorithms && key.Enabled && publicKeyCard(key, call),
    policy,
  ];
}

function publicKeyCard(key, call) {
  const content = h("div", quiet("Verifiers need only the public key. The private key never leaves the cluster."));
  async function show() {
    const lines = (await call("GetPublicKey")).PublicKey.match(/.{1,64}/g);
    content.replaceChildren(copyable(["-----BEGIN PUBLIC KEY-----", ...lines, "-----END PUBLIC KEY-----\n"].join("\n"), "the public key"));
  }
  return card("Public key", button("Show public key", show, needing(key, "GetPublicKey")), content);
}

function stateActions(key, call) {
  if (key.KeyState === "PendingDeletion") {
    return changeButton("Cancel deletion", () => call("CancelKeyDeletion"), "The key stays, and is disabled.", needing(key, "CancelKeyDeletion"));
  }
  const grave = (label, content, change, done, options) =>
    button(label, () => ask({ title: `${label}: ${key.name}`, content, label, tone: "bad", change, done }), { tone: "bad", ...options });
  const days = input({ type: "number", min: 7, max: 30, value: 30, required: true });
  const schedule = () => call("ScheduleKeyDeletion", { PendingWindowInDays: days.valueAsNumber });
  const locked = encrypts(key) ? "From now on nobody can read the values that it encrypts." : "From now on nobody can use the key.";
  const lost = encrypts(key) ? "they are lost permanently" : "it is lost permanently";
  const deletion = [h("p", `${locked} After the waiting period ${lost}.`), field("Waiting period in days", days, "7 to 30.")];
  return [
    key.Enabled
      ? grave("Disable", h("p", `${locked} You can enable it again.`), () => call("DisableKey"), "The key is disabled.", needing(key, "DisableKey"))
      : changeButton("Enable", () => call("EnableKey"), "The key is enabled.", needing(key, "EnableKey")),
    grave("Schedule deletion", deletion, schedule, "The deletion is scheduled.", needing(key, "ScheduleKeyDeletion")),
  ];
}

function rotationCard(key, isEditable, call) {
  const days = input({ type: "number", min: 90, max: 2560, value: key.rotation.RotationPeriodInDays ?? 365, required: true });
  const schedule = {
    title: "Rotate on a schedule",
    content: field("Days between rotations", days, "90 to 2,560."),
    change: () => call("EnableKeyRotation", { RotationPeriodInDays: days.valueAsNumber }),
    done: "Rotation is on.",
  };
  const actions = [
    changeButton("Rotate now", () => call("RotateKeyOnDemand"), "The key has new material.", needing(key, "RotateKeyOnDemand")),
    button("Set a schedule", () => ask(schedule), needing(key, "EnableKeyRotation")),
    key.rotation.KeyRotationEnabled &&
      changeButton("Turn off", () => call("DisableKeyRotation"), "Rotation is turned off.", needing(key, "DisableKeyRotation")),
  ];
  return card(
    "Rotation",
    isEditable && actions,
    quiet("After a rotation, new values get new key material. Old values stay readable."),
    facts({ Schedule: rotationOf(key), "Next rotation": time(key.rotation.NextRotationDate) }),
  );
}
