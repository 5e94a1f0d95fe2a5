// "Is this allowed?", answered by IAM's simulator.

import { iam, secrets } from "../api/services.js";
import { fill, h, notice } from "../ui/dom.js";
import { field, form, input, submitButton, suggestions } from "../ui/forms.js";
import { card, quiet } from "../ui/layout.js";
import { lateSuggestions, principalARNs } from "./names.js";

const ACTIONS = ["GetSecretValue", "DescribeSecret", "PutSecretValue", "RotateSecret", "DeleteSecret"].map((name) => `secretsmanager:${name}`);
const DECISIONS = {
  allowed: ["good", "Allowed."],
  explicitDeny: ["bad", "Denied: a policy forbids it."],
  implicitDeny: ["warn", "Denied: no policy allows it."],
};

/**
 * Returns the simulator card, either for a `secret` under the policy in its `editor`, or for a `principal`. The form
 * asks for whichever of the two is not given.
 */
export function simulatorCard({ secret, editor, principal }) {
  const [other, action] = [input({ required: true }), input({ required: true, value: ACTIONS[0] })];
  const result = h(".stack", { role: "status" });
  const fields = h(
    ".columns",
    { oninput: () => fill(result) },
    secret ? [field("ARN of a user or role", other), lateSuggestions(other, principalARNs)] : field("Name of a secret", other),
    field("Action", action),
    suggestions(action, Promise.resolve(ACTIONS)),
  );

  editor?.element.addEventListener("input", () => fill(result));

  async function check() {
    // New input detaches this element, so a late response is not shown next to a different query.
    const place = h(".stack");
    fill(result, place);
    const typed = other.value.trim();
    const target = secret ?? (await secrets("DescribeSecret", { SecretId: typed }));
    const policy = secret ? editor.read() : (await secrets("GetResourcePolicy", { SecretId: typed })).ResourcePolicy;
    fill(place, await simulate(principal ?? typed, action.value.trim(), target, policy));
  }

  const about = secret && quiet("By the caller's own policies and the text above, saved or not.");
  const question = form(fields, submitButton("Check", "", ["iam:SimulatePrincipalPolicy", principal]), check);
  return h(".if-allowed", card("Is this allowed?", [], about, h("div", { role: "search", "aria-label": "Check a right" }, question), result));
}

async function simulate(principal, action, secret, policy) {
  const entry = (prefix, tag) => ({ ContextKeyName: `${prefix}:ResourceTag/${tag.Key}`, ContextKeyValues: [tag.Value], ContextKeyType: "string" });
  const { EvaluationResults: [result] } = await iam("SimulatePrincipalPolicy", {
    PolicySourceArn: principal,
    ActionNames: [action],
    ResourceArns: [secret.ARN],
    ResourcePolicy: policy || undefined,
    ContextEntries: secret.Tags?.flatMap((tag) => [entry("aws", tag), entry("secretsmanager", tag)]),
  });
  const [tone, verdict] = DECISIONS[result.EvalDecision];
  const isUnsure = tone === "good" && (result.MissingContextValues || secret.KmsKeyId);
  return notice(
    isUnsure ? "" : tone,
    verdict,
    result.MatchedStatements && h("p", `Decided by: ${[...new Set(result.MatchedStatements.map((each) => each.SourcePolicyId))].join(", ")}`),
    result.MissingContextValues && h("p", `A real call also depends on: ${result.MissingContextValues.join(", ")}`),
    secret.KmsKeyId && h("p", "To read or write the value, the caller must also be allowed to use the secret's key."),
  );
}
