// Explains a denied call: the error that the caller received, and how the current policies decide the same call.

import { conclave } from "../api/services.js";
import { button, tell } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { facts, quiet, time } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { caller } from "./records.js";
import { inTurn } from "./search.js";

/**
 * Builds the ExplainAccess requests for a record, as `conclave access explain --request-id` does. A batch call yields
 * one request per denied secret.
 */
function questionsOf(record) {
  const { userIdentity: who, errorMessage = "" } = record;
  const service = record.eventSource.split(".")[0];
  const known = {
    "aws:SourceIp": record.sourceIPAddress,
    "aws:UserAgent": record.userAgent,
    "aws:SourceIdentity": who.sessionContext?.sourceIdentity,
    "aws:MultiFactorAuthPresent": who.sessionContext?.attributes.mfaAuthenticated,
    "conclave:RemovesProtection": errorMessage.includes("(conclave:RemovesProtection)") && "true",
  };
  const context = Object.fromEntries(Object.entries(known).flatMap(([key, value]) => (value ? [[key, [value]]] : [])));
  const principal = (service === "signin" ? who.userName : who.arn) ?? who.principalId ?? "";
  const { denied } = record.additionalEventData;
  if (Array.isArray(denied)) return denied.map((resource) => ({ principal, action: "secretsmanager:GetSecretValue", resource, context }));
  // A call may need several permissions. The error message names the missing one.
  const action = service === "signin" ? "SignIn" : (errorMessage.match(/perform: (\S+)/)?.[1] ?? `${service}:${record.eventName}`);
  const resource = errorMessage.match(/resource: (arn:\S+)/)?.[1] ?? record.secrets[0] ?? record.resources[0]?.ARN ?? "*";
  return [{ principal, action, resource, context }];
}

/** Renders a suggested change: a sentence, optionally followed by a policy document. */
function change(text) {
  const [, words, policy] = text.match(/^(.*?)(\{"Version".*\})?$/s);
  return h("li", words.replaceAll("-url ENDPOINT", `-url '${location.origin}'`), policy && h("pre", policy));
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

async function explain(record, opener) {
  const decide = (question) => inTurn(() => conclave("ExplainAccess", question)).then(decision);
  const undecided = (error) => [h("p", "The call cannot be decided again."), problem(error)];
  const answers = await Promise.all(questionsOf(record).map((question) => decide(question).catch(undecided)));
  if (!opener.isConnected) return;
  tell(
    `Why ${record.eventName} was denied`,
    facts({ Caller: caller(record), Time: time(record.eventTime), From: record.sourceIPAddress }),
    record.errorMessage && h("details", h("summary", "What the caller was told"), h("pre", record.errorMessage)),
    answers,
    quiet("The policies may have changed since the call. This check leaves out session policies and the tags of the request."),
  );
}

export function explainButton(record, of) {
  const element = button("Explain", () => explain(record, element), { of, needs: ["conclave:ExplainAccess", "*"] });
  return element;
}
