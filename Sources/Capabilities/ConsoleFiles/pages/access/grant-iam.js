// Gives, removes and replaces the grants to roles, users and groups, through the editor that `conclave access` uses.

import { all, conclave, iam } from "../api/services.js";
import { bypassNotes, matchesNothing, storeGrant } from "./grant-people.js";

/** Returns the warnings about the approvals that people may be able to bypass by signing in to the role. */
async function bypassWarnings(role) {
  const grants = await all(conclave, "ListAccessGrants", "Grants").catch(() => []);
  const bypasses = grants.flatMap(({ BypassingRoles = [] }) => BypassingRoles);
  return bypasses.filter(({ Role }) => Role.toLowerCase() === role.toLowerCase()).map(({ Warning }) => Warning);
}

/** Stores a grant, in place of the listed grant `old` if given. Returns the sentences that the caller should read. */
export async function putPolicyGrant(kind, name, { Right, Pattern }, old, doubts) {
  if (old?.Kind === "repository" && Pattern.includes("${")) {
    throw new Error("A grant to a repository takes no policy variable. Name the folder.");
  }
  const members = { [`${kind}Name`]: name, Right, Pattern, RemovePolicyName: old?.PolicyName };
  const answer = await storeGrant("EditPolicyGrant", members, doubts);
  const [isUnused, bypasses] = await Promise.all([matchesNothing(Pattern), kind === "Role" ? bypassWarnings(name) : []]);
  return [...bypassNotes(answer), isUnused && `Nothing that you can see matches ${Pattern}.`, ...answer.Warnings, ...bypasses];
}

/** Returns a sentence for each policy that may still allow the same. */
export async function removePolicyGrant(kind, name, RemovePolicyName) {
  const { Changed, Warnings } = await conclave("EditPolicyGrant", { [`${kind}Name`]: name, RemovePolicyName });
  if (!Changed) throw new Error("The grant has changed or ended meanwhile. Reload the page.");
  return Warnings;
}

/** Deletes a repository's role unless it has policies or a boundary, as `conclave access revoke` does. Returns whether it did. */
export async function deleteRoleIfUnused(RoleName) {
  const answers = await Promise.all(["GetRole", "ListRolePolicies", "ListAttachedRolePolicies"].map((action) => iam(action, { RoleName })));
  const [{ Role }, { PolicyNames }, { AttachedPolicies }] = answers;
  if (Role.PermissionsBoundary || PolicyNames?.length || AttachedPolicies?.length) return false;
  await iam("DeleteRole", { RoleName });
  return true;
}
