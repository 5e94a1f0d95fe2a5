// Describes an audit record of a change as a sentence, such as "ann gave team shop read on prod/shop/*".

import { grantIn } from "../access/grant-policy.js";
import { durationText } from "../access/terms.js";
import { breakable, h } from "../ui/dom.js";
import { link } from "../ui/layout.js";
import { caller, resourceOf } from "./records.js";

/** What the caller did to the resource, for the actions whose names do not say it well. */
const PHRASES = {
  CreateSecret: "created",
  PutSecretValue: "changed the value of",
  UpdateSecret: "updated",
  UpdateSecretVersionStage: "moved a version label of",
  DeleteSecret: "deleted",
  RestoreSecret: "restored",
  EndSecretVersionDelete: "permanently removed",
  RotateSecret: "set up or started the rotation of",
  PlanRotation: "planned the rotation of",
  CancelRotateSecret: "turned off the rotation of",
  RotationStarted: "started to rotate",
  RotationSucceeded: "rotated",
  RotationFailed: "could not rotate",
  RotationAbandoned: "abandoned the rotation of",
  ReplicateSecretToRegions: "replicated",
  TagResource: "tagged",
  AddTagsToResource: "tagged",
  UntagResource: "removed tags from",
  RemoveTagsFromResource: "removed tags from",
  PutResourcePolicy: "set the policy of",
  DeleteResourcePolicy: "removed the policy of",
  UpdateAssumeRolePolicy: "changed the trust policy of",
  CreateOpenIDConnectProvider: "created",
  DeleteOpenIDConnectProvider: "deleted",
  AddClientIDToOpenIDConnectProvider: "added an audience to",
  RemoveClientIDFromOpenIDConnectProvider: "removed an audience from",
  CreateAccessKey: "created an access key for",
  UpdateAccessKey: "switched an access key of",
  DeleteAccessKey: "deleted an access key of",
};
const ANSWERS = { ApproveAccessRequest: "approved", DenyAccessRequest: "denied", EndAccessRequest: "ended", AccessRequestClosed: "closed" };
const FILE_ACTIONS = { add: "added", change: "changed", remove: "removed", adopt: "adopted", release: "released" };
const IRREGULAR_VERBS = { put: "set", set: "set", unset: "unset", tag: "tagged", untag: "untagged", stop: "stopped", retry: "retried", cancel: "cancelled" };
const REGULAR_VERB = /^(abandon|add|allow|attach|create|delete|detach|disable|enable|end|expire|label|promote|remove|restore|resume|retire|revoke|rotate|save|schedule|start|test|unlabel|update)$/;

const strong = (text) => h("strong", breakable(text));
const scope = ({ right = "read", pattern }) => ({ admin: "the right to administer", audit: "the right to audit" })[right] ?? [right, " on ", strong(pattern)];

function aboutAccess({ eventName, requestParameters, additionalEventData: { accessRequest, replaces } }) {
  const members = requestParameters ?? {};
  const grantee = members.team ? ["team ", strong(members.team)] : strong(members.person);
  const needsApproval = members.approvers || members.approverTeams || members.approverPeople;
  const duration = members.durationSeconds && ` for ${durationText(members.durationSeconds)}`;
  if (eventName === "PutAccessGrant") {
    const start = replaces ? ["changed a grant of ", grantee, " to "] : ["gave ", grantee, " "];
    return [start, scope(members), duration, needsApproval && ", on request"];
  }
  if (eventName === "DeleteAccessGrant" && members.offboardedPerson) return ["offboarded ", strong(members.offboardedPerson)];
  if (eventName === "DeleteAccessGrant") return ["revoked ", scope(members), " from ", grantee];
  if (eventName === "CreateAccessRequest") return ["asked for ", scope(members), duration];
  return ANSWERS[eventName] && accessRequest && [ANSWERS[eventName], " ", link("an access request", "requests", accessRequest)];
}

function aboutAppliedGrant({ eventName, additionalEventData: details }) {
  const action = eventName === "ApplyAccessGrant" && Object.keys(FILE_ACTIONS).find((each) => details[each]);
  return action && [`applied a file that ${FILE_ACTIONS[action]} the grant to `, strong(details[action])];
}

function aboutPolicyGrant({ requestParameters: members, additionalEventData: details }) {
  const kind = details.operation === "EditPolicyGrant" && ["role", "user", "group"].find((each) => members?.[`${each}Name`]);
  if (!kind) return undefined;
  const holder = [kind, " ", strong(members[`${kind}Name`])];
  if (details.changed === "false") return ["left the grants of ", holder, " unchanged"];
  if (!members.right) return ["removed the policy ", members.removePolicyName, " from ", holder];
  return members.removePolicyName ? ["changed a grant of ", holder, " to ", scope(members)] : ["gave ", holder, " ", scope(members)];
}

function aboutPolicy({ eventName, requestParameters: members }) {
  const [, verb, kind] = eventName.toLowerCase().match(/^(put|attach|delete|detach)(role|user|group)policy$/) ?? [];
  if (!verb || !members) return undefined;
  const holder = [kind, " ", strong(members[`${kind}Name`])];
  const grant = grantIn(members.policyDocument);
  const what = grant ? scope({ right: grant.access, pattern: grant.pattern }) : ["the policy ", members.policyName ?? members.policyArn?.split("/").at(-1)];
  return verb === "put" || verb === "attach" ? ["gave ", holder, " ", what] : ["removed ", what, " from ", holder];
}

/** Derives the words from the action's name, unless `PHRASES` has them: CreateRole becomes "created the role". */
function aboutResource(record) {
  const { name, others } = resourceOf(record) ?? {};
  const target = name && [strong(name), others > 0 && ` and ${others} more`];
  if (target && PHRASES[record.eventName]) return [PHRASES[record.eventName], " ", target];
  const [verb, ...nouns] = record.eventName.replace(/\d.*/, "").split(/(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
  const past = IRREGULAR_VERBS[verb] ?? (REGULAR_VERB.test(verb) && verb.replace(/e?$/, "ed"));
  if (!past || /ed$/.test(nouns.at(-1))) return [`recorded “${[verb, ...nouns].join(" ")}”`, target && [" for ", target]];
  const shortName = typeof name === "string" && nouns.length === 1 && name.startsWith(nouns[0]) && name.split(/[/:]/).at(-1);
  return [`${past} the ${nouns.join(" ")}`, target && [nouns.length > 1 ? " of " : " ", shortName ? strong(shortName) : target]];
}

export const sentence = (record) => h("p.sentence", caller(record), " ", aboutAccess(record) || aboutAppliedGrant(record) || aboutPolicyGrant(record) || aboutPolicy(record) || aboutResource(record));
