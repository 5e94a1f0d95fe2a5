// Status labels and tones (color classes) for nodes and paired regions, shared by the diagram and the tables.

import { count } from "../ui/layout.js";
import { faultsOf, isComplete, toneOf } from "./status.js";

const ROLES = {
  leader: ["Leader"],
  unreachable: ["Does not answer", "bad"],
  learner: ["Catching up", "warn"],
  recovering: ["Repairs its log", "warn"],
  retired: ["Removed", "warn"],
};
const REGION_FAULTS = {
  "region-rejoin-needed": "Has taken over",
  "region-not-rejoined": "Has not rejoined",
  "region-unreachable": "Does not answer",
  "region-lagging": "Lags",
  "region-paused": "Paused",
};

export const answers = (node) => node.role !== "unreachable";

export function nodeRole(node) {
  if (node.sealed) return ["Sealed", "bad"];
  if (node.conflict_index !== undefined) return ["Log conflict", "bad"];
  if (node.disk_hangs) return ["Disk hangs", "bad"];
  return ROLES[node.role] ?? (node.leader ? ["Follower"] : ["Looks for a leader", "warn"]);
}

/** Returns the label and tone of a node's link to the leader. */
export function nodeLink(node, cluster) {
  if (!answers(node)) return ["No link", "bad"];
  if (!cluster.leader || node.leader !== cluster.leader || cluster.health === "no quorum") return ["No leader", "warn"];
  if (node.lag === undefined) return ["Not known"];
  return node.lag ? [`${node.lag.toLocaleString("en")} ${node.lag === 1 ? "entry" : "entries"} behind`] : ["In sync", "good"];
}

/**
 * Returns a region's label and tone. An unreachable region shows no lag if nothing was sent to it, so a region counts
 * as up to date only if it has just responded.
 *
 * `dialled` is the response of ListRegions, for which the node contacts each region.
 */
export function regionState({ region, paused, pending_changes }, status, dialled) {
  const faults = faultsOf(status, "region-").filter(({ subject }) => subject === `region ${region}`);
  const row = dialled.regions?.find((each) => each.region === region);
  const worst = Object.keys(REGION_FAULTS).find((code) => faults.some((fault) => fault.code === code));
  if (row?.needs_rejoin) return ["Has taken over", "bad"];
  if (faults.length) return [REGION_FAULTS[worst] ?? "Needs attention", worst === "region-unreachable" ? "bad" : toneOf(faults)];
  if (paused) return ["Paused", "warn"];
  if (row?.state === "waits") return ["Has a problem", "warn"];
  if (row?.state !== "linked") return ["Not known"];
  if (pending_changes) return ["Catching up"];
  return isComplete(status) ? ["Up to date", "good"] : ["Not known"];
}

export const regionLag = ({ pending_changes, lag_seconds }) =>
  pending_changes ? `${count(pending_changes, "change")}, ${Math.round(lag_seconds).toLocaleString("en")} s` : "Nothing waits";
