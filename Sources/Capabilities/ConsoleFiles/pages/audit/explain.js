// Explains a denied call: the error that the caller received, and how the current policies decide the same call.

import { parseDenial } from "../api/denial.js";
import { conclave } from "../api/services.js";
import { button, tell } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { facts, quiet, time } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { caller } from "./records.js";
import { inTurn } from "./search.js";

/** The request members that are condition keys of the same name, by service. */
const CONDITION_MEMBERS = {
  secretsmanager: [
    "versionId",
    "versionStage",
    "kmsKeyId",
    "description",
    "forceDeleteWithoutRecovery",
    "recoveryWindowInDays",
    "rotationLambdaARN",
    "rotateImmediately",
    "blockPublicPolicy",
    "forceOverwriteReplicaSecret",
  ],
  ssm: ["recursive", "overwrite"],
  sts: ["roleSessionName"],
  iam: ["policyArn"],
  kms: ["signingAlgorithm", "messageType", "macAlgorithm"],
};

/** Turns pairs of a condition key and its values into a query's context, without the absent values. */
function contextOf(pairs) {
  const lists = pairs.map(([key, value]) => [key, [value ?? []].flat().map(String)]);
  return Object.fromEntries(lists.filter(([, values]) => values.length > 0));
}

function callerConditions({ sourceIPAddress, userAgent, userIdentity: { sessionContext: session } }) {
  return Object.entries({
    "aws:SourceIp": sourceIPAddress,
    "aws:UserAgent": userAgent,
    "aws:SourceIdentity": session?.sourceIdentity,
    "aws:FederatedProvider": session?.webIdFederationData?.federatedProvider,
    "aws:TokenIssueTime": session?.attributes.creationDate,
    "aws:MultiFactorAuthPresent": session?.attributes.mfaAuthenticated,
  });
}

function requestConditions({ eventName, errorMessage, requestParameters }, service) {
  const defaults = { GetParametersByPath: { recursive: false }, PutParameter: { overwrite: false }, Sign: { messageType: "RAW" }, Verify: { messageType: "RAW" } };
  const members = { ...defaults[eventName], ...requestParameters };
  // The trail has a text in place of a member that was too long.
  const list = (value) => (Array.isArray(value) ? value : []);
  const pairs = Object.entries(members.encryptionContext instanceof Object ? members.encryptionContext : {});
  const tags = list(members.tags).map((tag) => [tag.key ?? tag.tagKey, tag.value ?? tag.tagValue ?? ""]);
  return [
    ...(CONDITION_MEMBERS[service] ?? []).map((name) => [`${service}:${name}`, members[name]]),
    ...(eventName === "CreateKey" ? ["kms:Key", "kms:CustomerMasterKey"] : []).flatMap((prefix) => [
      [`${prefix}Spec`, members.keySpec ?? members.customerMasterKeySpec],
      [`${prefix}Usage`, members.keyUsage],
    ]),
    ...pairs.map(([name, value]) => [`kms:EncryptionContext:${name}`, value]),
    ...tags.map(([key, value]) => [`aws:RequestTag/${key}`, value]),
    ["aws:TagKeys", [...list(members.tagKeys), ...tags.map(([key]) => key)]],
    ["conclave:RemovesProtection", parseDenial(errorMessage).removesProtection || null],
  ];
}

/**
 * Builds the ExplainAccess requests for a record, as `conclave access explain --request-id` does. A batch call yields
 * one request per denied secret.
 */
function questionsOf(record) {
  const [who, denial] = [record.userIdentity, parseDenial(record.errorMessage)];
  const service = record.eventSource.split(".")[0];
  const context = contextOf([...callerConditions(record), ...requestConditions(record, service)]);
  const principal = (service === "signin" ? who.userName : who.arn) ?? who.principalId ?? "";
  const { denied, keyRefused, keyRefusedFor } = record.additionalEventData;
  if (Array.isArray(denied)) return denied.map((resource) => ({ principal, action: "secretsmanager:GetSecretValue", resource, context }));
  // A call may need several permissions. The error message names the missing one.
  const action = service === "signin" ? "SignIn" : (denial.action ?? `${service}:${record.eventName}`);
  const item = keyRefusedFor?.split(" ").at(-1) ?? record.resources.findLast(({ ARN }) => ARN.includes(":parameter/"))?.ARN;
  // The query for a secret's value includes its key. Any other call names the key in its input, or uses several.
  if (keyRefused && item && !action.endsWith("SecretValue")) {
    const words = keyRefused.split(" ");
    const keyContext = contextOf([
      ...callerConditions(record),
      ["kms:ViaService", `${service}.${record.awsRegion}.amazonaws.com`],
      [`kms:EncryptionContext:${service === "ssm" ? "PARAMETER_ARN" : "SecretARN"}`, item],
    ]);
    return [{ principal, action: words[0], resource: words.at(-1), context: keyContext }];
  }
  const resource = denial.resource ?? record.secrets[0] ?? record.resources[0]?.ARN ?? "*";
  return [{ principal, action, resource, context }];
}

/** Renders a suggested change: a sentence, optionally followed by a policy document. */
function change(text) {
  const [, words, policy] = text.match(/^(.*?)(\{"(?:Version|Effect)".*\})?$/s);
  return h("li", words, policy && h("pre", policy));
}

function decision(answer) {
  const isAllowed = answer.decision === "allowed";
  const changes = answer.changes.map(change);
  const unknown = answer.missing_context.join(", ");
  return [
    notice(isAllowed ? "" : "bad", isAllowed ? "The current policies allow this." : "The current policies deny this.", h("p", answer.reason)),
    facts({ Right: h("code", answer.action), On: h("code", answer.resource) }),
    changes.length > 0 && h("div", h("h3", "What would change the answer"), h("ul.audit-changes", changes)),
    answer.notes.map((text) => h("p", text)),
    unknown && h("p", "Policies also ask for ", h("code", unknown), ", which this check does not know."),
  ];
}

/** Shows the recorded cause of a token's refusal. The token is not kept, so the call cannot be decided again. */
function explainToken(record) {
  const { trustRefused = "Only nodes of release 0.11.0 or later record the cause.", repository, run, actor } = record.additionalEventData;
  const job = repository && { Repository: repository, Run: run, "Started by": actor };
  tell(
    `Why ${record.eventName} was denied`,
    facts({ Caller: caller(record), ...job, Role: record.resources[0]?.ARN.split("/").at(-1), Time: time(record.eventTime), From: record.sourceIPAddress }),
    notice("bad", "The token was refused at that time.", h("p", trustRefused)),
  );
}

async function explain(record, opener) {
  if (record.eventName === "AssumeRoleWithWebIdentity" && record.userIdentity.userName) return explainToken(record);
  const decide = (question) => inTurn(() => conclave("ExplainAccess", question)).then(decision);
  const undecided = (error) => [h("p", "The call cannot be decided again."), problem(error)];
  const answers = await Promise.all(questionsOf(record).map((question) => decide(question).catch(undecided)));
  if (!opener.isConnected) return;
  tell(
    `Why ${record.eventName} was denied`,
    facts({ Caller: caller(record), Time: time(record.eventTime), From: record.sourceIPAddress }),
    record.errorMessage && h("details", h("summary", "What the caller was told"), h("pre", record.errorMessage)),
    parseDenial(record.errorMessage).isBySessionPolicy && notice("bad", "The session's own policy denied this."),
    answers,
    quiet("The policies may have changed since the call. This check leaves out the session's own policies and tags."),
  );
}

export function explainButton(record, of) {
  const element = button("Explain", () => explain(record, element), { of, needs: ["conclave:ExplainAccess", "*"] });
  return element;
}
