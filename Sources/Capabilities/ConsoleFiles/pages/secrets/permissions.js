// The permissions tab: who has access to a secret, and its resource policy.

import { grantSecretButton } from "../access/grant.js";
import { ifUnchanged } from "../access/policy-card.js";
import { policyEditor, policyView } from "../access/policy-editor.js";
import { simulatorCard } from "../access/simulator.js";
import { whoCan } from "../access/who-can.js";
import { mayUseAny, missingRight } from "../api/rights.js";
import { ifAllowed, secrets } from "../api/services.js";
import { accountOf, ownAccount } from "../api/session.js";
import { button, changed } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { form, submitButton } from "../ui/forms.js";
import { card, quiet } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";

/** Validates a policy on the cluster, and throws any validation errors. */
export async function validate(ResourcePolicy, SecretId) {
  const answer = await secrets("ValidateResourcePolicy", { ResourcePolicy, SecretId });
  if (!answer.PolicyValidationPassed) throw new Error(answer.ValidationErrors.map((error) => error.ErrorMessage).join(" "));
}

/** Replaces the policy `old`, which is undefined for a secret without one. */
export async function putPolicy(SecretId, ResourcePolicy, old) {
  return secrets("PutResourcePolicy", { SecretId, ResourcePolicy, BlockPublicPolicy: true, ...(await ifUnchanged(old)) });
}

/**
 * If the caller may not describe the secret, only its ID from the URL is known, and only the resource policy is shown.
 */
export async function permissionsTab(secret) {
  if (!secret.Name) return policyCards(secret);
  const [grant, principals, policy] = await Promise.all([
    // Grants can cover only secrets in the caller's account.
    accountOf(secret.ARN) === ownAccount() && grantSecretButton(secret.Name),
    attempt(() => whoCan(secret.ARN)),
    policyCards(secret).catch((error) => card("Resource policy", [], problem(error))),
  ]);
  return [card("Who has access", grant, principals), policy];
}

async function policyCards(secret) {
  const SecretId = secret.ARN;
  const stored = (await secrets("GetResourcePolicy", { SecretId })).ResourcePolicy;
  const hint = "Optional. It applies in addition to the policies of users and roles. Save an empty text to remove it.";
  const editor = policyEditor("Policy", stored, { use: "resource", hint });
  const verdict = h(".stack", { role: "status" });
  editor.element.oninput = () => fill(verdict);

  async function check(policy) {
    if (!policy) throw new Error("There is no policy yet. Add a statement.");
    await validate(policy, SecretId);
    return notice("good", "The policy is valid, and does not open the secret to everybody.");
  }

  /**
   * Validates the policy and shows the result. New input detaches the result element, so a late response cannot mark
   * different text as valid.
   */
  async function showVerdict() {
    const place = h(".stack");
    fill(verdict, place);
    fill(place, await attempt(() => editor.send(check)));
  }

  async function save(policy) {
    if (policy) await ifAllowed(validate(policy, SecretId));
    await (policy ? putPolicy(SecretId, policy, stored) : secrets("DeleteResourcePolicy", { SecretId, ...(await ifUnchanged(stored)) }));
    changed(policy ? "The policy is saved." : "The policy is removed.");
  }

  const right = (action) => [`secretsmanager:${action}`, secret.Name && SecretId];
  const needs = [right("ValidateResourcePolicy"), right("PutResourcePolicy")];
  const mayRemove = stored && !(await missingRight(right("DeleteResourcePolicy")));
  // The simulator tries out unsaved text, so its users also get the editor.
  if (!mayRemove && !(await mayUseAny([right("PutResourcePolicy"), ["iam:SimulatePrincipalPolicy"]]))) {
    return card("Resource policy", [], stored ? policyView(stored) : quiet("This secret has no resource policy."));
  }
  const buttons = [
    secret.isEditable && submitButton("Save policy", "", !mayRemove && right("PutResourcePolicy")),
    button("Validate", showVerdict, { needs }),
  ];
  return [
    card("Resource policy", [], form(editor.element, buttons, () => editor.send(save)), verdict),
    secret.Name && simulatorCard({ secret, editor }),
  ];
}
