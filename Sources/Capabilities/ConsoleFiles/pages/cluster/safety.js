// The cards for disaster recovery: the cluster's backups, and the seals that unseal its nodes.

import { h } from "../ui/dom.js";
import { ago, badge, card, count, facts, quiet, table } from "../ui/layout.js";
import { backupGuides, sealGuides } from "./commands.js";
import { answers } from "./links.js";
import { backupState, faultsOf, toneOf } from "./status.js";

const UNITS = Object.entries({ day: 86_400, hour: 3_600, minute: 60, second: 1 });
const KINDS = { file: "Key file", credential: "Credential of systemd", shares: "Shares", kms: "KMS key", tpm: "TPM" };

function every(seconds) {
  const [unit, length] = UNITS.find(([, size]) => seconds % size === 0);
  return `Every ${seconds === length ? unit : count(seconds / length, unit)}`;
}

function lagText({ continuous, lag }) {
  if (continuous === false) return "Only snapshots are saved";
  if (!lag) return "Not known";
  const text = lag.seconds ? `${lag.seconds.toLocaleString("en")} s behind` : "None: every change is saved";
  return [text, lag.failure && h("small", `The last upload failed: ${lag.failure}`)];
}

/** Renders the response of ListSnapshots. Times are shown as `snapshot restore --at` accepts them. */
function restorableRanges({ ranges, unknown, loadedAt }) {
  if (unknown) return quiet(`The restorable times are not known. ${unknown}`);
  if (!ranges) return undefined;
  const columns = {
    "Restorable from": (range) => h("code", range.from),
    To: (range) => h("code", range.to),
    Series: (range) => range.timeline,
  };
  return [
    table([...ranges].reverse(), columns, "The store has no shipped changes, so only whole snapshots can be restored."),
    ranges.length > 0 && quiet("A range ends with its last change. The store was listed ", ago(loadedAt / 1000), "."),
  ];
}

export function backupsCard(backups, listing, status) {
  const state = badge(...backupState(backups, status));
  if (backups.unknown) return card("Backups", state, quiet(backups.unknown));
  const result = (doneAt, failure) => [ago(doneAt) ?? "Never", failure && h("small", `The last attempt failed on ${failure}`)];
  const details = backups.interval_seconds
    ? facts({
        Schedule: `${every(backups.interval_seconds)}, keeps ${backups.kept_count.toLocaleString("en")}`,
        Lag: lagText(backups),
        "Last snapshot": result(backups.saved_at, backups.save_failure),
        "Last test restore": result(backups.proved_at, backups.proof_failure),
      })
    : quiet("The cluster saves no snapshots by itself. Its nodes protect against a lost machine, but not against a mistake or a lost site.");
  return card("Backups", state, details, restorableRanges(listing), backupGuides(backups));
}

/**
 * Returns a seal's test status. Nodes test their unattended seals but report only failures, so no seal is shown in
 * green.
 */
function sealState(seal, cluster, status) {
  if (!seal.unattended) return badge("Holders test it");
  const nodes = cluster.nodes.filter((node) => ["all", String(node.id)].includes(seal.node));
  const faultsOn = (node) => faultsOf(status, "seal-failing").filter(({ subject }) => subject === `seal ${seal.name} of node ${node.id}`);
  const failing = nodes.filter((node) => faultsOn(node).length);
  if (failing.length) return badge(`Fails on node ${failing.map(({ id }) => id).join(", ")}`, toneOf(failing.flatMap(faultsOn)));
  return badge(status.cluster && nodes.every(answers) ? "No failure reported" : "Not known");
}

export function sealsCard({ seals, unknown }, cluster, status) {
  if (unknown) return card("Seals", [], quiet(unknown));
  const columns = {
    Seal: (seal) => h("strong", seal.name),
    Opens: (seal) => (seal.node === "all" ? "Every node" : `Node ${seal.node}`),
    Kind: (seal) => [KINDS[seal.kind] ?? seal.kind, h("small", seal.source)],
    "At a restart": (seal) => (seal.unattended ? "Opens by itself" : "Needs its holders"),
    Tests: (seal) => sealState(seal, cluster, status),
  };
  const list = table(seals, columns, "No node has reported its seals yet.");
  return card("Seals", [], quiet("A seal decrypts a node's keys when the node starts. Any one seal is enough."), list, sealGuides());
}
