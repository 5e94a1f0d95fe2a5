// The page of one secret.

import { mayUseAny } from "../api/rights.js";
import { ifAllowed, secrets } from "../api/services.js";
import { load } from "../frame.js";
import { DEFAULT_KEY, keyChooser } from "../keys/keys.js";
import { maySeeActivity, subjectTabs } from "../navigation.js";
import { accessOffer } from "../requests/request-form.js";
import { heldSecretsNotice, holdersCard } from "../rotation/holders.js";
import { ask, button, changeButton, copy } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { folderLinks } from "../ui/folders.js";
import { field, textarea, withLineEnds } from "../ui/forms.js";
import { address, ago, badge, card, day, facts, heading, quiet, time } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";
import { badges, isReplica, withState } from "./badges.js";
import { remainingUserNotice, waitingPeriod } from "./bulk.js";
import { needs } from "./needs.js";
import { isReplicationOffered, replicationTab } from "./replication.js";
import { restoreSecret } from "./restore.js";
import { tagsTab } from "./tags.js";
import { usageCard } from "./usage.js";
import { valueCard } from "./value.js";

const GRANTING = ["Role", "User", "Group"].map((kind) => [`iam:Put${kind}Policy`]);
/** The page's tabs. The modules of the larger tabs are loaded on demand. */
const TABS = {
  overview: {
    title: "Overview",
    draw: async (secret) => overview(secret, await detailsCard(secret), secret.isEditable && deletionCard(secret)),
  },
  versions: {
    title: "Versions",
    draw: async (secret) => (await load("secrets/versions.js")).versionsTab(secret),
    isOffered: (secret) => mayUseAny(needs(secret, "ListSecretVersionIds")),
  },
  rotation: {
    title: "Rotation",
    draw: async (secret) => (await load("secrets/rotation.js")).rotationTab(secret),
    isOffered: (secret) => secret.RotationEnabled || mayUseAny([...needs(secret, "RotateSecret"), ["conclave:DescribeRotation", secret.ARN]]),
  },
  replication: { title: "Replication", draw: replicationTab, isOffered: isReplicationOffered },
  tags: { title: "Tags", draw: tagsTab, isOffered: (secret) => secret.Tags?.length || mayUseAny(needs(secret, "TagResource")) },
  permissions: {
    title: "Permissions",
    draw: async (secret) => (await load("secrets/permissions.js")).permissionsTab(secret),
    isOffered: (secret) => mayUseAny([...needs(secret, "GetResourcePolicy"), ["conclave:ListSecretAccess"], ...GRANTING]),
  },
  activity: { title: "Activity", draw: async (secret) => (await load("secrets/activity.js")).activityTab(secret), isOffered: maySeeActivity },
};

/**
 * `parts` is a name, optionally followed by a tab. In a hand-typed URL, unescaped slashes split the name into several
 * parts.
 */
export async function secretPage(parts) {
  const current = parts.length > 1 && Object.hasOwn(TABS, parts.at(-1)) ? parts.pop() : "overview";
  const id = parts.join("/");
  let secret;
  try {
    secret = await secrets("DescribeSecret", { SecretId: id, ListHolders: current === "overview" });
  } catch (error) {
    if (error.code !== "AccessDenied") throw error;
    // Show the page anyway: many policies allow only reading the value, and the account root can always fix a policy
    // that locks everybody out.
    const unseen = { ARN: id, isEditable: true };
    const offer = await offerFor(unseen, id);
    const top = heading(id, { above: folders(""), actions: offer.action });
    if (offer.isRequestable) return [top, offer.notice];
    const permissions = await attempt(() => ifAllowed(TABS.permissions.draw(unseen)));
    return [top, offer.notice, overview(unseen, card("Details", [], problem(error))), permissions];
  }
  secret.isEditable = !secret.DeletedDate && !isReplica(secret);
  const bar = subjectTabs("Parts of the secret", TABS, secret, ["secrets", id], current);
  const [offer, ...content] = await Promise.all([offerFor(secret, secret.Name), bar, attempt(() => TABS[current].draw(secret))]);
  const actions = [offer.action, button("Copy name", () => copy(secret.Name)), button("Copy ARN", () => copy(secret.ARN))];
  return [
    heading(secret.Name, { above: folders(secret.Name), below: secret.Description, actions }),
    standing(secret),
    current === "overview" && offer.notice,
    content,
  ];
}

const offerFor = (secret, name) => accessOffer(name, needs(secret, "GetSecretValue"), needs(secret, "PutSecretValue"));
const folders = (name) => folderLinks(name, (folder) => address("secrets", { folder }), "All secrets");

function standing(secret) {
  if (isReplica(secret)) return notice("", "This is a replica.", h("p", `Change the secret in ${secret.PrimaryRegion}, which has the primary.`));
  if (!secret.DeletedDate) return undefined;
  const since = h("p", "Nobody can read the secret since ", time(secret.DeletedDate), ". You can restore it until its waiting period ends.");
  const restore = () => restoreSecret(secret.ARN);
  const restorer = changeButton("Restore secret", restore, "The secret is restored.", { needs: needs(secret, "RestoreSecret") });
  return notice("bad", "This secret is scheduled for deletion.", since, h(".row", restorer));
}

function overview(secret, ...aside) {
  const usage = usageCard(secret);
  return h(".secret-overview", h(".stack", valueCard(secret, usage.onShape), holdersCard(secret), usage.element), h(".stack", aside));
}

async function detailsCard(secret) {
  const [state] = await withState([secret]);
  const details = facts({
    State: badges(state),
    Tags: secret.Tags?.length > 0 && h(".row", secret.Tags.map(({ Key, Value }) => badge(Value ? `${Key}=${Value}` : Key))),
    "Last changed": ago(secret.LastChangedDate),
    "Last retrieved": day(secret.LastAccessedDate) ?? "Never",
    Created: time(secret.CreatedDate),
    Expires: time(secret.ConclaveExpiryDate),
    "Encryption key": secret.KmsKeyId ?? DEFAULT_KEY,
    ARN: h("code", secret.ARN),
  });
  // A grant to write allows UpdateSecret only without a key, which the permission check cannot tell. So the key is
  // offered to callers with a right that such a grant lacks: to list keys, or to change who may read the secret.
  const mayChangeKey = mayUseAny([["kms:ListAliases", "*"], ...needs(secret, "PutResourcePolicy")]);
  const edit = async () => editDetails(secret, await mayChangeKey);
  const editor = secret.isEditable && button("Edit", edit, { of: "details", needs: needs(secret, "UpdateSecret") });
  return card("Details", editor, details);
}

function editDetails(secret, mayChangeKey) {
  const description = textarea({ rows: 2, value: secret.Description, maxlength: 2048 });
  const untouched = description.value;
  const newDescription = () => (description.value === untouched ? undefined : withLineEnds(description.value, secret.Description));
  const key = keyChooser(secret.KmsKeyId);
  const newKey = () => (key.read() === secret.KmsKeyId ? undefined : (key.read() ?? DEFAULT_KEY));
  ask({
    title: "Edit the details",
    content: [field("Description", description), mayChangeKey && key.element],
    change: () =>
      secrets("UpdateSecret", { SecretId: secret.ARN, ClientRequestToken: crypto.randomUUID(), Description: newDescription(), KmsKeyId: newKey() }),
    done: "The details are saved.",
  });
}

function deletionCard(secret) {
  const remover = button("Delete secret", () => remove(secret), { tone: "bad", needs: needs(secret, "DeleteSecret") });
  return h(".if-allowed", card("Deletion", [], quiet("You can restore a deleted secret for up to 30 days."), remover));
}

async function remove(secret) {
  if (secret.ReplicationStatus) throw new Error("This secret has replicas. Remove them under Replication first.");
  const period = waitingPeriod("it");
  ask({
    title: `Delete ${secret.Name}?`,
    content: [h("p", "Applications cannot read it from now on."), await heldSecretsNotice([secret]), remainingUserNotice([secret]), period.element],
    label: "Schedule deletion",
    tone: "bad",
    change: () => secrets("DeleteSecret", { SecretId: secret.ARN, RecoveryWindowInDays: period.read() }),
    done: "The deletion is scheduled.",
  });
}
