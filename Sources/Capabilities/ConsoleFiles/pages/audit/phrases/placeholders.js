// Fills in the placeholders of a phrase, such as `{secret}`, from an audit record.

import { durationText } from "../../access/terms.js";
import { parseARN } from "../../api/arn.js";
import { breakable, h } from "../../ui/dom.js";
import { count, link } from "../../ui/layout.js";
import { resourceOf } from "../records.js";

/**
 * @typedef {object} Context
 * @property {import("./facts.js").AuditRecord & { eventName: string }} record
 * @property {Record<string, any>} facts
 * @property {string} [pageARN] The secret or parameter whose page shows the record.
 */

/**
 * For each noun, the type in a resource's ARN, and the parameters that may name it instead.
 * @type {Record<string, string[]>}
 */
const SOURCES = {
  user: ["user", "userName"],
  group: ["group", "groupName"],
  role: ["role", "roleName"],
  policy: ["policy", "policyName", "policyArn"],
  "instance profile": ["instance-profile", "instanceProfileName"],
  "identity provider": ["oidc-provider", "url"],
  key: ["key", "keyId"],
  function: ["function", "functionName"],
};
/** The nouns whose ARNs have a path before the name. */
const HAS_PATH = ["user", "group", "role", "policy", "instance profile"];
/**
 * What precedes a name, if not "the" and the noun.
 * @type {Record<string, string>}
 */
const BEFORE_NAME = { person: "", node: "node ", account: "account ", region: "", folder: "" };
/** @type {Record<string, string>} */
const ACCOUNT_RIGHTS = { admin: "the right to administer", audit: "the right to audit" };

/** @param {string | Node} name */
const strong = (name) => h("strong", breakable(name));
/**
 * Callers choose the parameters of a failed call, including their types.
 * @param {unknown} value
 */
const textOf = (value) => (typeof value === "string" && value) || undefined;

/**
 * @param {string} noun
 * @param {string | undefined} member
 * @param {Context} context
 */
function named(noun, member, { record, facts }) {
  const [type, ...members] = member ? ["", member] : SOURCES[noun];
  const resources = record.resources.map(({ ARN }) => parseARN(ARN).resource ?? "");
  const resource = type && resources.find((each) => each.split(/[/:]/)[0] === type)?.slice(type.length + 1);
  const name = resource || members.map((each) => textOf(facts[each])).find(Boolean);
  if (!name) return `${/^[aeio]/.test(noun) ? "an" : "a"} ${noun}`;
  const short = HAS_PATH.includes(noun) ? name.replace(/.*\//, "") : name.replace(/^alias\//, "");
  return [BEFORE_NAME[noun] ?? `the ${noun} `, strong(short)];
}

/**
 * Names the secrets or parameters of a record.
 * @param {Context} context
 * @param {string} unnamed
 */
function items({ record, pageARN }, unnamed) {
  const { name, others = 0 } = resourceOf(record) ?? {};
  if (!name) return unnamed;
  const more = others > 0 && ` and ${others} more`;
  if (pageARN) return [parseARN(pageARN).service === "ssm" ? "this parameter" : "this secret", more];
  return [
    !record.secrets.length && record.resources[0].type === "AWS::SSM::Parameter" && "the parameter ",
    strong(name),
    more,
  ];
}

/**
 * Says what a batch returned, which may be less than it asked for.
 * @param {Context} context
 */
function received({ facts: { versionsRead, denied } }) {
  if (versionsRead) return `, and got ${count(versionsRead.length, "value")}`;
  // Another account's record tells which values were denied, but not which were returned.
  return denied?.length > 0 && `, and was denied ${count(denied.length, "value")}`;
}

/** @param {Context} context */
function right({ facts }) {
  const name = textOf(facts.right) ?? "read";
  if (Object.hasOwn(ACCOUNT_RIGHTS, name)) return ACCOUNT_RIGHTS[name];
  return textOf(facts.pattern) ? [name, " on ", strong(facts.pattern)] : `the right to ${name}`;
}

/** @type {Record<string, (context: Context) => unknown>} */
const SPECIAL = {
  secret: (context) => items(context, "a secret"),
  secrets: (context) => items(context, "secrets"),
  parameter: (context) => items(context, "a parameter"),
  parameters: (context) => items(context, "parameters"),
  item: (context) => items(context, "a secret or parameter"),
  received,
  right,
  grantee: (context) =>
    textOf(context.facts.team) ? ["team ", strong(context.facts.team)] : named("person", "person", context),
  duration: ({ facts: { durationSeconds } }) =>
    Number.isInteger(durationSeconds) && durationSeconds > 0 && ` for ${durationText(durationSeconds)}`,
  approval: ({ facts }) => Boolean(facts.approvers || facts.approverTeams || facts.approverPeople) && ", on request",
  request: ({ facts }) =>
    textOf(facts.accessRequest) ? link("an access request", "requests", facts.accessRequest) : "an access request",
};

/**
 * Returns the phrase as texts and elements.
 * @param {string} phrase
 * @param {Context} context
 */
export function fillIn(phrase, context) {
  return phrase.split(/\{(.+?)\}/).map((part, index) => {
    if (index % 2 === 0) return part;
    const [noun, member] = part.split(":");
    return SPECIAL[part]?.(context) ?? named(noun, member, context);
  });
}
