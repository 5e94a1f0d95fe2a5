// The home page: the applications, then what needs attention, what expires soon, and what has changed. None of its calls
// scans all secrets.

import { now } from "../api/node.js";
import { fetchLoginCommand } from "../api/oauth.js";
import { ownAccount, session } from "../api/session.js";
import { findingList, subjectOf } from "../cluster/findings.js";
import { backupState, faultsOf, isComplete, isFault, loadStatus, look, toneOf, total } from "../cluster/status.js";
import { applicationsSection, newApplicationButton, noApplicationsCard } from "../environments/applications.js";
import { findApplications } from "../environments/discovery.js";
import { isOffered } from "../navigation.js";
import { waitingCard, waitingRequests } from "../requests/waiting.js";
import { button, copyable, tell } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { address, ago, badge, card, heading, link, live, quiet } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { changesCard, firstSteps, lastChanged } from "./changes.js";
import { foldersCard, ownSecrets, statusOf } from "./own.js";

const REFRESH_MILLISECONDS = 15_000;
/** Enough for 15 applications that are named app/env/VARIABLE. The audit trail records each call. */
const SEARCH_CALLS_MAX = 20;
const SEARCH_WAIT_MILLISECONDS = 300;
const EXPIRING_SHOWN = 6;
const WEEK_MILLISECONDS = 7 * 86_400_000;

export async function overviewPage() {
  const finding = findApplications({ callsMax: SEARCH_CALLS_MAX }).catch((error) => ({ applications: [], error }));
  // The page waits briefly for the search, so that it usually appears in its final layout.
  const briefly = Promise.race([finding, new Promise((resolve) => setTimeout(resolve, SEARCH_WAIT_MILLISECONDS))]);
  let [first, listed, hasClusterPage] = await Promise.all([load(), lastChanged(), isOffered("cluster"), briefly]);
  const own = first.status.isRefused || !listed ? await ownSecrets() : { secrets: [] };
  const side = h(".stack", changesCard(listed, own));

  const next = async () => {
    const data = first ?? (await load());
    first = undefined;
    return data;
  };
  const draw = ({ status, backups, waiting }) => parts(status.isRefused ? statusOf(own, status) : status, backups, waiting, hasClusterPage);
  const state = await live(next, draw, ({ status, loadedAt }) => (!status.isRefused || session.isPerson) && now() - loadedAt > REFRESH_MILLISECONDS);

  const create = button("Store a new secret", () => (location.hash = address("new")), { needs: ["secretsmanager:CreateSecret"] });
  const terminal = session.isPerson && button("Use in a terminal", showLoginCommand);
  const below = `Account ${ownAccount()} in ${session.region}.`;
  const status = h(".stack.home-part", h("h2", "Status"), h(".overview", state, side));
  const applications = h(".stack.home-part.loading", { "aria-busy": "true" }, h("h2", "Applications"), quiet("Loading…"));
  finding.then((found) => {
    fill(applications, applicationsPart(found, listed, own), !found.error && !found.isComplete && incompleteNote());
    applications.classList.remove("loading");
    applications.ariaBusy = null;
  });
  return [heading("Home", { below, actions: [terminal, create, newApplicationButton()] }), applications, status];
}

const incompleteNote = () => h("small", "Applications may be missing, because there are too many names to search here. Look under ", link("Environments", "environments"), ".");

/** Renders the applications or, without any, the best other way to the caller's secrets. */
function applicationsPart(found, listed, own) {
  if (own.writable?.length) return [foldersCard(own), found.applications.length > 0 && applicationsSection(found)];
  if (found.applications.length) return applicationsSection(found);
  if (!listed) return foldersCard(own);
  if (found.error) return card("Applications", [], problem(found.error));
  return listed.length ? noApplicationsCard(found.isComplete) : firstSteps();
}

async function showLoginCommand() {
  const { command, fingerprint } = await fetchLoginCommand();
  tell(
    "Use in a terminal",
    h("p", "Install conclave, and run this once. It leaves your settings for AWS alone."),
    copyable(command, "the command"),
    h("p", "If it asks about the cluster's own CA, confirm only this fingerprint, or add it with ", h("code", "--ca-fingerprint"), ":"),
    copyable(fingerprint, "the fingerprint"),
  );
}

async function load() {
  const [status, waiting] = await Promise.all([loadStatus(), waitingRequests()]);
  return { status, waiting, backups: status.cluster && (await look("DescribeBackups")), loadedAt: now() };
}

function parts(status, backups, waiting, hasClusterPage) {
  const expiring = status.findings.filter(({ code }) => code === "secret-expiring" || code === "parameter-expires-soon");
  const faults = status.findings.filter(isFault);
  const upcoming = expiring.filter((finding) => !isFault(finding));
  const advice = status.findings.filter((finding) => !isFault(finding) && !expiring.includes(finding));
  return [
    backups && tiles(status, faults, expiring, backups, hasClusterPage && "cluster"),
    h(
      ".stack.to-do",
      waitingCard(waiting),
      card("Needs attention", [], faults.length ? findingList(faults) : nothingWrong(status, waiting.length ? "Nothing else" : "Nothing"), scopeNote(status)),
      advice.length > 0 && h(".advice", card("Advice", [], findingList(advice))),
    ),
    upcoming.length > 0 && expiringCard(upcoming),
  ];
}

const isAllKnown = (status) => isComplete(status) && !status.notice;

/** Says what the findings do not cover. */
function scopeNote(status) {
  const unchecked = !status.cluster && !status.isUnknown && "Nodes, backups and regions: not checked.";
  return (unchecked || status.notice) && h("small", status.notice, " ", unchecked);
}

function nothingWrong(status, nothing) {
  if (isAllKnown(status)) return notice("good", `${nothing} needs attention.`, h("p", "All nodes have reported, and none has found a fault."));
  return notice("", status.isUnknown ? "The console cannot tell what needs attention." : `${nothing} that you can see needs attention.`);
}

function tiles(status, faults, expiring, backups, clusterPage) {
  const tile = (label, [value, tone = ""], detail, page) =>
    h(`${page ? "a" : "div"}.card.tile.${tone}`, { href: page && address(page) }, h("small", label), h("strong", value), h("small", detail));
  const { nodes, nodes_answering: answering, leader } = status.cluster;
  const critical = total(faults.filter(({ severity }) => severity === "critical"));
  const nodeFaults = ["node-", "no-", "disk-", "clock"].flatMap((prefix) => faultsOf(status, prefix));
  const nodeTone = nodeFaults.length || answering < nodes ? toneOf(nodeFaults) : isComplete(status) ? "good" : "";
  const [soon, expired] = [total(expiring), total(faultsOf(status, "secret-expired"))];
  const findingTone = faults.length ? toneOf(faults) : isAllKnown(status) ? "good" : "";
  return h(
    ".tiles",
    tile("Findings", [`${total(faults).toLocaleString("en")} to fix`, findingTone], critical ? `${critical} critical` : faults.length > 0 && "None is critical"),
    soon + expired > 0 && tile("Expiry", [`${soon.toLocaleString("en")} soon`], `${expired.toLocaleString("en")} expired`),
    tile("Nodes", [`${answering} of ${nodes} answer`, nodeTone], leader ? `Node ${leader} leads` : "No node leads", clusterPage),
    tile("Backups", backupState(backups, status), backups.saved_at ? ["Last saved ", ago(backups.saved_at)] : backups.unknown, clusterPage),
  );
}

function expiringCard(expiring) {
  const dated = expiring.filter(({ expires }) => expires).toSorted((one, other) => new Date(one.expires) - new Date(other.expires));
  const row = (finding) => {
    const { name, page } = subjectOf(finding);
    const isNear = new Date(finding.expires) - now() < WEEK_MILLISECONDS;
    return h("li", page ? link(name, ...page) : name, badge(ago(finding.expires), isNear ? "warn" : ""));
  };
  const [shown, unlisted] = [dated.slice(0, EXPIRING_SHOWN), total(expiring) - dated.length];
  const rest = () => unlisted > 0 && quiet(`These are the earliest. ${unlisted.toLocaleString("en")} more are not listed.`);
  const all = () => tell("Expires soon", h("ul.entries", dated.map(row)), rest());
  const more = total(expiring) > shown.length && button(`Show ${total(expiring) - shown.length} more`, all, { tone: "plain", of: "that expire" });
  return card("Expires soon", [], h("ul.entries", shown.map(row)), more);
}
