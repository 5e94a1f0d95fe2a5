// The cluster page: nodes, regions, backups and seals, as seen by the node that served the page.

import { now } from "../api/node.js";
import { h, notice } from "../ui/dom.js";
import { checkbox, checkField } from "../ui/forms.js";
import { badge, card, count, facts, heading, link, live, quiet, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { nodeGuides, outlook } from "./commands.js";
import { drawing } from "./drawing.js";
import { findingList } from "./findings.js";
import { answers, nodeLink, nodeRole, regionState } from "./links.js";
import { describeCluster } from "./outage.js";
import { backupsCard, sealsCard } from "./safety.js";
import { standbyCard } from "./standby.js";
import { isComplete, isFault, loadStatus, look, toneOf, total } from "./status.js";

/** `conclave cluster status` reports a cluster as degraded if a certificate has fewer days left than this. */
const CERTIFICATE_DAYS_MIN = 3;
/**
 * In milliseconds: the polling interval for expensive or rarely changing data, and how long the page waits for that
 * data.
 */
const [SELDOM, PATIENCE] = [5_000, 1_500];
/** The polling interval for the restorable ranges, in milliseconds. Each poll lists every file of the backup. */
const RANGES_INTERVAL = 300_000;
const TRAILS = { on: ["On"], off: ["Off", "warn"], failing: ["Cannot be written", "bad"] };

export async function clusterPage() {
  const follows = checkbox({ checked: true });
  const [backups, seals, dial] = ["DescribeBackups", "ListSeals", "ListRegions"].map((action) => seldom(action));
  const checkStandby = seldom("CheckStandby");
  const listSnapshots = seldom("ListSnapshots", RANGES_INTERVAL);

  async function load() {
    const described = describeCluster();
    const dialled = described.then(({ regions }) => (regions.length ? dial() : {}));
    const schedule = backups();
    const listing = schedule.then(({ unknown, saved_at }) => (unknown ? {} : listSnapshots(saved_at)));
    const standby = described.then(({ regions }) => (regions.length ? checkStandby() : {}));
    return Promise.all([described, loadStatus(), dialled, standby, schedule, listing, seals()]);
  }

  const actions = checkField("Keep up to date", follows);
  const top = heading("Cluster", { below: "Each node holds every secret. More than half must answer.", actions });
  const paused = notice("when-paused", "This page is paused.", h("p", "The cluster may have changed since."));
  return h(".cluster.stack", top, paused, await attempt(() => live(load, draw, () => follows.checked)));
}

/**
 * Returns a loader that polls `action` at the slow interval, with a timeout. An unresponsive region must neither delay
 * node updates nor keep showing its last good state. The loader also polls when its argument `version` changes.
 */
function seldom(action, interval = SELDOM) {
  let [answer, dueAt, loadedVersion] = [undefined, 0, undefined];
  return (version) => {
    if (now() >= dueAt || (version !== loadedVersion && dueAt !== Infinity)) {
      [dueAt, loadedVersion] = [Infinity, version];
      answer = look(action)
        .then((response) => ({ ...response, loadedAt: now() }))
        .finally(() => (dueAt = now() + interval));
    }
    return Promise.race([answer, new Promise((resolve) => setTimeout(resolve, PATIENCE, { unknown: "The node has not answered yet." }))]);
  };
}

function draw([{ cluster, regions: paired }, status, dialled, standby, backups, listing, seals]) {
  const regions = paired.map((row) => ({ ...row, state: regionState(row, status, dialled) }));
  const advice = status.findings.filter((finding) => !finding.account && !isFault(finding));
  return [
    summary(cluster, regions, status),
    findingsCard(status),
    nodesCard(cluster),
    regionsCard(regions, dialled),
    standbyCard(standby),
    backupsCard(backups, listing, status),
    sealsCard(seals, cluster, status),
    advice.length > 0 && card("Advice", [], findingList(advice)),
  ];
}

/** Findings on secrets, parameters and roles have an account, and say nothing about the cluster's health. */
const clusterFaults = (status) => status.findings.filter((finding) => !finding.account && isFault(finding));

function health(cluster, regions, status) {
  const faults = clusterFaults(status);
  const regionTones = regions.map(({ state }) => state[1]);
  if (cluster.health === "no quorum") return ["bad", "The cluster has no majority."];
  if (cluster.health !== "healthy" || faults.length || regionTones.includes("warn") || regionTones.includes("bad")) {
    return [toneOf(faults), "The cluster needs attention."];
  }
  if (!status.cluster) return ["", "The nodes answer, but not all findings are known. Backups and regions: not checked."];
  if (status.notice || !isComplete(status)) return ["", "The nodes are healthy, but not all findings are known."];
  if (regions.some(({ state }) => state[0] === "Not known")) return ["", "The nodes are healthy, but not all regions are known to answer."];
  return ["good", "The cluster is healthy."];
}

function summary(cluster, regions, status) {
  const voters = cluster.nodes.filter((node) => node.voter);
  return h(
    ".card.stack",
    notice(...health(cluster, regions, status), h("p", outlook(cluster.tolerated_losses))),
    drawing(cluster, regions),
    facts({
      "Voting nodes": `${voters.filter(answers).length} of ${voters.length} answer`,
      Leader: cluster.leader ? `Node ${cluster.leader}, term ${cluster.term}` : "None",
      "As seen by": `Node ${cluster.node}`,
      // Release 0.N.0 introduced feature level N - 1.
      Release: `0.${cluster.level + 1}.0${cluster.upgrade_held ? ", upgrade held" : ""}${cluster.migrating ? ", migrating data" : ""}`,
    }),
  );
}

function findingsCard(status) {
  const own = clusterFaults(status);
  const others = total(status.findings.filter((finding) => finding.account && isFault(finding)));
  const rest = others > 0 && h("p", link(`The home page has ${count(others, "finding")} on secrets, parameters or roles.`, "overview"));
  if (!own.length && !rest && !status.notice) return undefined;
  return card(own.length ? "Needs attention" : "Findings", [], own.length > 0 && findingList(own), rest, status.notice && quiet(status.notice));
}

function nodesCard(cluster) {
  const known = (value, show) => (value === undefined ? "–" : show(value));
  const flagged = (text, warning) => (warning ? badge(`${text}, ${warning}`, "bad") : text);
  const isAudited = cluster.nodes.some((node) => node.audit && node.audit !== "off");
  const columns = {
    Node: (node) => [h("strong", `Node ${node.id}`), h("small", node.api_address)],
    Role: (node) => h(".row", badge(...nodeRole(node)), node.state !== "active" && badge("Leaving", "warn")),
    ...(cluster.nodes.length > 1 && { Lag: (node) => (node.id === cluster.leader ? "–" : badge(...nodeLink(node, cluster))) }),
    Version: (node) => node.version,
    ...(isAudited && { "Audit trail": (node) => known(node.audit, (state) => badge(...(TRAILS[state] ?? [state]))) }),
    "Disk free": (node) => known(node.disk_free_bytes, (bytes) => flagged(`${(bytes / 2 ** 30).toFixed(1)} GiB`, node.disk_low && "low")),
    Certificate: (node) =>
      known(node.certificate_days, (days) => flagged(`${count(days, "day")} left`, days < CERTIFICATE_DAYS_MIN && "not renewed")),
  };
  return card("Nodes", [], table(cluster.nodes, columns), nodeGuides(cluster));
}

function regionsCard(regions, dialled) {
  function remark({ region }) {
    const row = dialled.regions?.find((each) => each.region === region);
    if (row?.needs_rejoin) return `This region serves old values until an operator runs: sudo conclave region rejoin ${region}`;
    if (row?.state === "dials") return "It calls this region, which has no address to check it at.";
    return row?.problem ? `It ${row.problem}` : dialled.unknown;
  }
  const columns = {
    Region: (row) => h("strong", row.region),
    State: (row) => [badge(...row.state), h("small", remark(row))],
    "Changes that wait": (row) => row.pending_changes.toLocaleString("en"),
    Lag: (row) => `${Math.round(row.lag_seconds)} s`,
  };
  const whenEmpty = ["No region is paired with this one. To begin, run ", h("code", "conclave region token create --help"), " on a node."];
  return card("Other regions", [], table(regions, columns, whenEmpty));
}
