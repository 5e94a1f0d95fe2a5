// Helpers for the IAM identities of the caller's account: ARNs, links and lists.

import { missingRight } from "../api/rights.js";
import { all, iam } from "../api/services.js";
import { accountOf, ownAccount } from "../api/session.js";
import { fill, h } from "../ui/dom.js";
import { suggestions } from "../ui/forms.js";
import { link } from "../ui/layout.js";
import { inTurns } from "../ui/turns.js";

/** Returns a link to an identity's page. `kind` is user, group or role (case-insensitive). */
export const identityLink = (kind, name) => link(name, "access", `${kind.toLowerCase()}s`, name);

/** Returns a link to a managed policy, which becomes plain text if the caller may not read the policy. */
export function policyLink(name, arn) {
  const place = h("span", link(name, "access", "policies", arn));
  missingRight([["iam:GetPolicy", arn], ["iam:GetPolicyVersion", arn]]).then((action) => action && fill(place, name));
  return place;
}

/** Renders a user or role of this account as a link, and any other principal as text. */
export function principalName(arn) {
  const [, kind, name] = arn.match(/^arn:[^:]+:iam::\d+:(user|role)\/(?:.*\/)?(.+)$/) ?? [];
  return kind && accountOf(arn) === ownAccount() ? identityLink(kind, name) : h("span", arn);
}

/** Lists all Users, Groups, Roles or Policies, as named by `many`. IAM's quotas keep each list within five pages. */
export const listAll = (many) => all(iam, `List${many}`, many, { MaxItems: 1000 });

export async function principalARNs() {
  return (await Promise.all(["Roles", "Users"].map(listAll))).flat().map(({ Arn }) => Arn);
}

/** Like `suggestions`, but calls `load` only when the field first gets the focus. */
export function lateSuggestions(control, load) {
  return suggestions(control, new Promise((entered) => control.addEventListener("focus", entered, { once: true })).then(() => load()));
}

/**
 * Maps items through the async `work` with limited concurrency, since a call waiting in the browser's connection queue
 * could time out.
 */
export async function mapInTurns(items, work) {
  const results = [];
  const errors = await inTurns(items.keys(), async (index) => (results[index] = await work(items[index])), () => true);
  if (errors.size) throw errors.values().next().value;
  return results;
}
