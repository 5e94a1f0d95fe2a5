// The pages of access requests: the list, and one request. Requesters follow and end theirs, and approvers answer.

import { accessText, ADMIN_WARNING, approvalText, durationText, RIGHTS, scopeOf } from "../access/terms.js";
import { now } from "../api/node.js";
import { all, conclave } from "../api/services.js";
import { isOffered } from "../navigation.js";
import { ask, button } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { ago, badge, card, facts, heading, link, live, quiet, rowActions, table, time } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { matchingNames } from "./names.js";
import { ownAccessCard } from "./own-access.js";
import { askForAccess, requestableGrants } from "./request-form.js";

const REFRESH_MILLISECONDS = 3_000;
const ENDED_SHOWN = 50;
const STATES = {
  pending: ["Waiting", "warn"],
  approved: ["Approved", "good"],
  denied: ["Denied", "bad"],
  lapsed: ["Not answered"],
  expired: ["Expired"],
  ended: ["Ended"],
};
const ROTATIONS = { pending: ["Rotation under way", "warn"], done: ["Rotated", "good"], failed: ["Rotation failed", "bad"] };

const isOpen = ({ State }) => State === "pending" || State === "approved";
const stateBadges = ({ State, Rotation, SessionsMayRemain }) =>
  h(".row", badge(...(STATES[State] ?? [State])), Rotation && badge(...ROTATIONS[Rotation]), SessionsMayRemain && badge("Open sessions may remain", "warn"));

export const requestsPage = (id) => (id ? requestPage(id) : listPage());

/** Keeps requests up to date. When the caller's own access begins or ends, refreshes the page so that the menu follows. */
function liveRequests(fetchRequests, draw) {
  let shownAccess;
  async function load() {
    const requests = await fetchRequests();
    const access = requests.filter(({ IsOwn, State }) => IsOwn && State === "approved").map(({ RequestId }) => RequestId).join();
    if (access !== (shownAccess ?? access)) dispatchEvent(new Event("refresh"));
    shownAccess = access;
    return { requests, loadedAt: now() };
  }
  return live(load, ({ requests }) => draw(requests), ({ loadedAt }) => now() - loadedAt > REFRESH_MILLISECONDS);
}

function actions(request) {
  const { RequestId, Person, State, IsOwn, CanApprove, CanEnd } = request;
  const offer = (label, operation, done, tone, ...content) => {
    const title = `${label}: ${Person} to ${accessText(request)}?`;
    const question = { title, label, tone, change: () => conclave(operation, { RequestId }), done };
    const open = async () => ask({ ...question, content: [content, CanApprove && (await matchingNames(request))] });
    return button(label, open, { of: `${accessText(request)} for ${Person}`, tone: tone || "primary" });
  };
  const reason = () => facts({ Reason: request.Reason });
  if (CanApprove) {
    const effect = h("p", `The access starts at once, and lasts ${durationText(request.DurationSeconds)}.`);
    return [
      offer("Approve", "ApproveAccessRequest", "The request is approved.", "", reason(), effect, request.Right === "admin" && notice("warn", ADMIN_WARNING)),
      offer("Deny", "DenyAccessRequest", "The request is denied.", "bad", reason()),
    ];
  }
  if (!CanEnd) return undefined;
  if (State === "pending") return offer(IsOwn ? "Withdraw" : "Close", "EndAccessRequest", "The request is closed.", "bad", h("p", "Nobody can approve it afterwards."));
  const effect = h("p", "The access ends at once.", request.RotateAfter && " What was read is rotated.");
  const warning = request.Right === "admin" && notice("warn", "Access keys, roles and grants that they created remain.");
  return offer("End now", "EndAccessRequest", "The access has ended.", "bad", effect, warning);
}

function timing({ State, CreatedAt, ExpiresAt, EndedAt }) {
  if (State === "pending") return ["asked ", ago(CreatedAt)];
  return State === "approved" ? ["ends ", ago(ExpiresAt)] : ago(EndedAt ?? ExpiresAt);
}

const REQUEST_COLUMNS = {
  Request: (request) => [
    link(`${RIGHTS[request.Right]} ${request.Pattern ?? "everything"}`, "requests", request.RequestId),
    h("small", `for ${durationText(request.DurationSeconds)}`),
  ],
  Person: ({ Person, IsOwn }) => (IsOwn ? "You" : Person),
  Reason: ({ Reason }) => Reason,
  State: (request) => [stateBadges(request), h("small", timing(request))],
  Actions: (request) => isOpen(request) && rowActions(actions(request)),
};

function requestButton(grant) {
  return button("Request", () => askForAccess([grant], grant.Pattern), { of: `to ${accessText(grant)}` });
}

const GRANT_COLUMNS = {
  What: (grant) => [scopeOf(grant), grant.ShowNames && h("small", folderLink("See the names", grant.Pattern ?? "*"))],
  Right: ({ Right }) => RIGHTS[Right],
  "Approved by": ({ Approvers }) => Approvers,
  "Longest access": ({ MaxDurationSeconds }) => durationText(MaxDurationSeconds),
  Actions: (grant) => rowActions(requestButton(grant)),
};

/** Returns all open requests, and the newest that have ended. */
async function recentRequests() {
  const { Requests, NextToken } = await conclave("ListAccessRequests", { IncludeEnded: true });
  const open = NextToken ? await all(conclave, "ListAccessRequests", "Requests") : Requests.filter(isOpen);
  return [...open, ...Requests.filter((request) => !isOpen(request))];
}

async function listPage() {
  const [grants, own] = await Promise.all([requestableGrants(), attempt(ownAccessCard)]);
  const section = (title, rows, whenEmpty) => (rows.length > 0 || whenEmpty) && card(title, [], h(".requests", table(rows, REQUEST_COLUMNS, whenEmpty)));
  function draw(requests) {
    const [toAnswer, ended] = [requests.filter(({ CanApprove }) => CanApprove), requests.filter((request) => !isOpen(request))];
    const others = requests.filter((request) => isOpen(request) && !request.CanApprove);
    return [
      section("Waiting for your answer", toAnswer),
      section("Open requests", others, !toAnswer.length && "No request is open."),
      grants.length > 0 && card("What you can request", [], table(grants, GRANT_COLUMNS)),
      section(ended.length > ENDED_SHOWN ? `The last ${ENDED_SHOWN} that ended` : "Ended", ended.slice(0, ENDED_SHOWN)),
    ];
  }
  return [heading("Requests", { below: "Access for a limited time, which another person approves." }), await liveRequests(recentRequests, draw), own];
}

const areaAndName = (pattern) => (pattern.startsWith("ssm:") ? ["parameters", pattern.slice("ssm:".length)] : ["secrets", pattern]);

/** Returns a link to the innermost folder that holds all names of a pattern. */
function folderLink(text, pattern) {
  const [area, name] = areaAndName(pattern);
  return link(text, area, { folder: name.match(/^[^*?]*\//)?.[0] });
}

/** Returns a link to the secret, parameter or folder that a pattern names. */
function targetLink(pattern) {
  const [area, name] = areaAndName(pattern);
  return /[*?]/.test(name) ? folderLink(`Open the ${area}`, pattern) : link(`Open ${name}`, area, name);
}

function details(request, hasAudit, matches) {
  const { RequestId, State, Person, Email, ExpiresAt, ApprovedBy, EndedAt, EndedBy, IsOwn } = request;
  const moment = (when, who) => when && [ago(when), who && ` by ${who}`, h("small", time(when))];
  const since = new Date((Math.floor(request.CreatedAt) - 1) * 1000).toISOString().replace(/\.\d+/, "");
  const links = [
    IsOwn && State === "approved" && request.Pattern && targetLink(request.Pattern),
    hasAudit && link("Audit records of this request", "audit", { request: RequestId, since }),
  ];
  const terms = facts({
    Person: [Person, Email !== Person && Email && h("small", Email)],
    Right: RIGHTS[request.Right],
    What: h("span", request.Pattern ?? "Everything"),
    For: durationText(request.DurationSeconds),
    Approvers: request.Approvers,
    Afterwards: request.RotateAfter && "What was read is rotated",
  });
  const history = facts({
    Asked: moment(request.CreatedAt),
    Approved: moment(request.ApprovedAt, ApprovedBy),
    [State === "pending" ? "Lapses" : "Ends"]: isOpen(request) && moment(ExpiresAt),
    [State === "denied" ? "Denied" : "Ended"]: moment(EndedAt, EndedBy),
    Rotation: request.RotationNote,
  });
  const waiting = IsOwn && State === "pending" && quiet(`${approvalText(request)} This page shows the answer.`);
  const top = h(".row.spread", h("div", { role: "status" }, stateBadges(request)), h(".row", actions(request)));
  return h(".card.stack.request", top, waiting, terms, isOpen(request) && matches?.cloneNode(true), facts({ Reason: request.Reason }), history, h(".row.links", links));
}

async function requestPage(RequestId) {
  const top = heading(`Request ${RequestId}`, { above: link("All requests", "requests") });
  const hasAudit = await isOffered("audit");
  let matches, matching;
  async function load() {
    const { Requests } = await conclave("ListAccessRequests", { RequestId });
    // Matching scans names, so it is not repeated with each refresh.
    if (isOpen(Requests[0])) matches = await (matching ??= matchingNames(Requests[0]));
    return Requests;
  }
  const content = await liveRequests(load, ([request]) => details(request, hasAudit, matches)).catch((error) => {
    if (error.code !== "ResourceNotFound") throw error;
    return notice("", "There is no such request that you may see.", h("p", "Approvers sign in with their company account. Ended requests are kept for 7 days."));
  });
  return [top, content];
}
