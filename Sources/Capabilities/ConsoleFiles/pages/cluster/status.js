// Loads the findings of `conclave status`, and derives overall states from them.
// Green means known to be good: missing or stale data never shows as green.

import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { session } from "../api/session.js";

/**
 * Runs an admin query and returns its response, or `{ unknown }` with the reason. If the caller lacks the permission
 * the query is not sent, so no denial is audited.
 */
export async function look(action) {
  if (await missingRight([`conclave:${action}`, "*"])) return { unknown: `You need the right conclave:${action}.`, isRefused: true };
  return conclave(action).catch(({ code, message }) => {
    if (code !== "AccessDenied") return { unknown: "The node has not answered this question." };
    return { unknown: message, isRefused: true };
  });
}

/**
 * Returns the status with its `findings`, most severe first. `notice` explains why some may be missing. If `cluster` is
 * absent, so are the findings on nodes, backups and regions.
 */
export async function loadStatus() {
  const status = await look("GetStatus");
  if (!status.unknown) return status;
  return { findings: [], notice: `The findings are not known. ${status.unknown}`, isUnknown: true, isRefused: status.isRefused };
}

export const isFault = (finding) => finding.severity !== "advice";
export const toneOf = (findings) => (findings.some(({ severity }) => severity === "critical") ? "bad" : "warn");

/** Counts findings. A single finding can represent many that the node omitted. */
export const total = (findings) => findings.reduce((sum, finding) => sum + (finding.count ?? 1), 0);

/**
 * Whether the absence of a cluster finding proves the absence of that fault: the caller can see all findings, and all
 * nodes have reported.
 */
export function isComplete({ cluster, findings }) {
  const isBlind = findings.some(({ code }) => ["check-failed", "node-starting"].includes(code));
  return Boolean(cluster?.leader) && cluster.nodes_answering === cluster.nodes && !isBlind && !session.outage;
}

export const faultsOf = (status, prefix) => status.findings.filter((finding) => isFault(finding) && finding.code.startsWith(prefix));

/** Returns a label and tone for the state of backups. `backups` is the response of DescribeBackups. */
export function backupState(backups, status) {
  const faults = faultsOf(status, "backup-");
  if (backups.unknown) return faults.length ? ["Needs attention", toneOf(faults)] : ["Not known"];
  if (!backups.interval_seconds) return ["Not scheduled", "warn"];
  if (backups.save_failure) return ["Failing", "bad"];
  if (backups.proof_failure) return ["Test restore failed", "bad"];
  if (faults.length) return ["Needs attention", toneOf(faults)];
  if (backups.lag?.failure) return ["Needs attention", "warn"];
  if (!backups.saved_at) return ["None saved yet"];
  if (!backups.proved_at) return ["Not tested yet"];
  return isComplete(status) ? ["Saved and tested", "good"] : ["Not known"];
}
