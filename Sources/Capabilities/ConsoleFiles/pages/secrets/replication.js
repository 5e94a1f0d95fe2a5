// A secret's replicas in other regions and accounts.

import { mayUseAny, missingRight } from "../api/rights.js";
import { secrets } from "../api/services.js";
import { describeCluster } from "../cluster/outage.js";
import { DEFAULT_KEY } from "../keys/keys.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { checkbox, checkField, field, input, suggestions } from "../ui/forms.js";
import { badge, card, live, quiet, rowActions, table } from "../ui/layout.js";
import { isReplica } from "./badges.js";
import { needs } from "./needs.js";

const STATES = { InSync: ["In sync", "good"], InProgress: ["In progress"], Failed: ["Failed", "bad"] };

/** Resolves to undefined if the caller cannot find out. */
async function pairedRegions() {
  if (await missingRight(["conclave:DescribeCluster", "*"])) return undefined;
  return describeCluster().then(({ regions }) => regions.map((each) => each.region), () => undefined);
}

/** False only if the cluster is known to have no paired region. */
export const mayHaveOtherRegions = async () => (await pairedRegions())?.length !== 0;

export async function isReplicationOffered(secret) {
  if (secret.PrimaryRegion || secret.ReplicationStatus?.length || secret.CrossAccountPrimary || secret.CrossAccountReplicas) return true;
  return (await mayUseAny(needs(secret, "ReplicateSecretToRegions"))) && mayHaveOtherRegions();
}

/** Creates the fields for one replica. `read` returns an entry for AddReplicaRegions. */
export function replicaEditor({ Region, KmsKeyId } = {}, required = false) {
  const region = input({ value: Region, required });
  const key = input({ value: KmsKeyId !== DEFAULT_KEY && KmsKeyId, placeholder: DEFAULT_KEY });
  return {
    element: h(".columns", field("Region", region), suggestions(region, pairedRegions().then((regions) => regions ?? [])), field("Key in that region", key)),
    read: () => ({ Region: region.value.trim(), ...(key.value.trim() && { KmsKeyId: key.value.trim() }) }),
  };
}

export const replicationTab = async (secret) => [await regionsCard(secret), accountsCard(secret)];

const stateOf = (status, message) => [badge(...(STATES[status] ?? [status])), status === "Failed" && h("small", message)];

function accountsCard({ CrossAccountPrimary: primary, CrossAccountReplicas: replicas }) {
  if (!primary && !replicas) return undefined;
  const columns = {
    Secret: (other) => h("code", other.PrimarySecretARN ?? other.ReplicaSecretARN),
    State: (other) => stateOf(other.ReplicationStatus, other.StatusMessage),
  };
  return card(`${primary ? "Primary" : "Replica"} in another account`, [], table(replicas ?? [primary], columns));
}

function regionsCard(secret) {
  if (isReplica(secret)) {
    const about = quiet(`This secret follows its primary in ${secret.PrimaryRegion}. Promote it to change it here.`);
    return card("Replication", button("Promote to standalone", () => promote(secret), { needs: needs(secret, "StopReplicationToReplica") }), about);
  }
  const [adding, removing] = [needs(secret, "ReplicateSecretToRegions"), needs(secret, "RemoveRegionsFromReplication")];
  const columns = {
    Region: (replica) => h("strong.whole", replica.Region),
    State: (replica) => stateOf(replica.Status, replica.StatusMessage),
    Key: (replica) => replica.KmsKeyId,
    Actions: (replica) =>
      rowActions(
        replica.Status === "Failed" && button("Retry", () => replicate(secret, replica), { of: replica.Region, needs: adding }),
        button("Remove", () => remove(secret, replica.Region), { of: replica.Region, tone: "bad", needs: removing }),
      ),
  };
  const load = async () => (await secrets("DescribeSecret", { SecretId: secret.ARN })).ReplicationStatus ?? [];
  const draw = (replicas) =>
    card(
      "Replicas in other regions",
      secret.isEditable && button("Add a replica", () => replicate(secret), { needs: adding }),
      table(replicas, columns, "No replicas. A replica can be read in a paired region, also while this region is down."),
    );
  return live(load, draw, (replicas) => replicas.some((replica) => replica.Status !== "InSync"));
}

function replicate({ ARN: SecretId }, replica) {
  const editor = replicaEditor(replica, true);
  const force = checkbox();
  ask({
    title: replica ? "Retry the replication" : "Add a replica",
    content: [editor.element, checkField("Overwrite a secret of the same name there", force)],
    label: "Replicate",
    change: () => secrets("ReplicateSecretToRegions", { SecretId, AddReplicaRegions: [editor.read()], ForceOverwriteReplicaSecret: force.checked }),
    done: "The replication has begun.",
  });
}

function remove(secret, region) {
  ask({
    title: `Remove the replica in ${region}?`,
    content: h("p", "It is deleted at once. Applications in that region cannot read the secret any more."),
    label: "Remove",
    tone: "bad",
    change: () => secrets("RemoveRegionsFromReplication", { SecretId: secret.ARN, RemoveReplicaRegions: [region] }),
    done: "The replica is removed.",
  });
}

function promote(secret) {
  ask({
    title: "Promote this replica?",
    content: h("p", `It gets no more changes from ${secret.PrimaryRegion}, and its rotation is turned off.`),
    label: "Promote",
    tone: "bad",
    change: () => secrets("StopReplicationToReplica", { SecretId: secret.ARN }),
    done: "The secret is standalone now.",
  });
}
