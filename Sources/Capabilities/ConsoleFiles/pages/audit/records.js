// Parses and renders audit records, for all pages.

import { grantIn } from "../access/grant-policy.js";
import { parseARN } from "../api/arn.js";
import { cloudTrail } from "../api/services.js";
import { ownAccount } from "../api/session.js";
import { nameInAccount } from "../ui/callers.js";
import { breakable, h, notice } from "../ui/dom.js";
import { badge, link } from "../ui/layout.js";
import { problem } from "../ui/problem.js";

/**
 * Parses a CloudTrail event, and adds `secrets` (names), `outcome` ("ok", "denied", "partly denied", "failed" or an
 * error code), and the `grant` that its policy amounts to, if any.
 */
export async function recordOf(json, { secrets, outcome } = {}) {
  const record = JSON.parse(json);
  secrets ??= record.resources.flatMap(({ ARN }) => ARN.match(/:secret:(.+?)(-[A-Za-z0-9]{6})?$/)?.[1] ?? []);
  outcome ??= record.errorCode ?? (record.errorMessage || record.userIdentity.type === "Unknown" ? "failed" : "ok");
  if (outcome === "AccessDenied") outcome = "denied";
  if (outcome === "ok" && record.additionalEventData.denied) outcome = "partly denied";
  const { right, policyDocument } = record.requestParameters ?? {};
  const grant = !right && typeof policyDocument === "string" ? await grantIn(policyDocument) : undefined;
  return { ...record, secrets, outcome, grant };
}

export const isRefusal = ({ outcome }) => outcome.endsWith("denied");

/** Fetches one page of LookupEvents, in the same shape as a page of SearchAuditRecords. */
export async function lookUp(AttributeKey, AttributeValue, members, hidesLookups) {
  const page = await cloudTrail("LookupEvents", { LookupAttributes: [{ AttributeKey, AttributeValue }], ...members });
  const events = page.Events.filter((event) => !(hidesLookups && event.ConsoleLookup));
  return {
    records: await Promise.all(events.map((event) => recordOf(event.CloudTrailEvent))),
    hidden: page.Events.length - events.length,
    gaps: [
      ...(page.MissingNodes ?? []).map((node) => `Records of node ${node} may be missing.`),
      ...(page.RegionGaps ?? []),
      ...(page.TrailStart ? [`The audit trail reaches back to ${new Date(page.TrailStart * 1000).toISOString().replace(".000", "")}; earlier calls may be missing.`] : []),
    ],
    next: page.NextToken,
  };
}

/** Renders a warning about incomplete results. `gaps` are sentences, with commands in single quotes. */
export function gapsNotice(gaps) {
  const withCode = (text) => text.split(/'(conclave [^']+)'/).map((part, index) => (index % 2 ? h("code", part) : part));
  const sentences = [...new Set(gaps)].map((text) => h("p", withCode(text)));
  return sentences.length > 0 && notice("warn", "These results may be incomplete.", sentences);
}

export function trailProblem(error) {
  if (error.code !== "UnsupportedOperation") return problem(error);
  return notice("warn", "This node keeps no audit trail.", h("p", "Ask an operator to run ", h("code", "conclave audit enable"), "."));
}

export const isOwn = (account) => account === ownAccount();
export const roleOf = ({ userIdentity: who }) => who.sessionContext?.sessionIssuer?.userName;

export function caller({ userIdentity: who }) {
  if (who.type === "AWSService") return "The cluster";
  if (who.type === "AWSAccount") return `Account ${who.accountId}`;
  return who.userName ?? who.arn?.split(/[:/]/).at(-1) ?? who.type;
}

/** Names the caller for a sentence. A session gets its role, since whoever assumes a role chooses that name. */
export function callerWithRole(record) {
  const { type, userName, arn } = record.userIdentity;
  if (type === "Operator") return userName ? `An operator (${userName})` : "An operator";
  return roleOf(record) && arn ? nameInAccount(arn, record.awsRegion) : caller(record);
}

/** Lets a name such as ResourceNotFound wrap between its words in a narrow column. */
export const inWords = (name) => name.split(/(?<=[a-z])(?=[A-Z])/).map((word, index) => [index > 0 && h("wbr"), word]);

export function outcomeBadge({ outcome }) {
  if (outcome === "ok") return badge("OK");
  return badge(inWords(outcome[0].toUpperCase() + outcome.slice(1).replace(/Exception$/, "")), isRefusal({ outcome }) ? "bad" : "warn");
}

/** Counts the resources of the same type as the first, which leaves out the key of a secret or parameter. */
export const resourceCount = ({ secrets, resources }) => secrets.length || new Set(resources.filter(({ type }) => type === resources[0].type).map(({ ARN }) => ARN)).size;

/**
 * Returns the `name` of a record's first resource, and the number of `others`. The name is a link if the call succeeded
 * and the resource is in this account.
 */
export function resourceOf({ secrets, resources, outcome, eventName }) {
  const [first] = resources;
  const path = parseARN(first?.ARN).resource;
  const parameter = first?.type === "AWS::SSM::Parameter" && path.replace(/^parameter(\/(?!.*\/))?/, "");
  const name = secrets[0] ?? (parameter || path);
  if (!name) return undefined;
  const area = secrets.length ? "secrets" : parameter && "parameters";
  const isGone = /^(DeleteParameters?|ExpireParameter|ReplacedParameterPurged|EndSecretVersionDelete)$/.test(eventName);
  const hasPage = area && outcome === "ok" && !isGone && isOwn(first?.accountId);
  return { name: hasPage ? link(name, area, name) : name, others: resourceCount({ secrets, resources }) - 1 };
}

/** Renders what a record is about: its resources, or the pattern and grantee of a grant. */
export function subject(record) {
  const { name, others } = resourceOf(record) ?? {};
  if (name) return [breakable(name), others > 0 && h("small", `and ${others} more`)];
  const { team, person, right, pattern } = record.requestParameters ?? {};
  return (right || pattern) && [breakable(pattern ?? "Everything"), right && h("small", right, (team || person) && ` for ${team ?? person}`)];
}
