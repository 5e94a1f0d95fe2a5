// Stores, removes and replaces the grants to roles, users and groups. Each is a separate policy, so no existing
// statement is read and written back.

import { all, conclave, iam, unless } from "../api/services.js";
import { ownARN } from "../api/session.js";
import { grantDocument, grantIn, grantName } from "./grant-policy.js";
import { managedText } from "./policy-card.js";

function checkedDocument(kind, access, pattern) {
  if (kind === "Role" && /\$\{aws:username\}/i.test(pattern)) {
    throw new Error("Sessions of a role have no ${aws:username}. For the person who signs in, use ${aws:SourceIdentity}.");
  }
  return grantDocument(access, pattern);
}

/** Stores the grant as an inline policy, or as a managed policy once the inline quota is exhausted. */
export async function addPolicyGrant(kind, name, access, pattern) {
  const [PolicyDocument, PolicyName] = [checkedDocument(kind, access, pattern), await grantName(access, pattern)];
  const [who, PolicyArn] = [{ [`${kind}Name`]: name }, ownARN("iam", "", `policy/${PolicyName}`)];
  const requireUnchanged = (text) => {
    const found = grantIn(text);
    if (found?.access === access && found.pattern === pattern) return;
    throw new Error(`Somebody has changed the policy ${PolicyName}, so nothing was granted. Remove that policy, and grant again.`);
  };

  const { AttachedPolicies = [] } = await iam(`ListAttached${kind}Policies`, who);
  if (AttachedPolicies.some((policy) => policy.PolicyArn === PolicyArn)) return requireUnchanged(await managedText(PolicyArn));
  const inline = await unless("NoSuchEntity", iam(`Get${kind}Policy`, { ...who, PolicyName }));
  if (inline) return requireUnchanged(decodeURIComponent(inline.PolicyDocument));
  if (await unless("LimitExceeded", iam(`Put${kind}Policy`, { ...who, PolicyName, PolicyDocument }))) return undefined;

  const isNew = await unless("EntityAlreadyExists", iam("CreatePolicy", { PolicyName, PolicyDocument }));
  if (!isNew) requireUnchanged(await managedText(PolicyArn));
  return iam(`Attach${kind}Policy`, { ...who, PolicyArn }).catch(async (error) => {
    // Cleanup is best effort: a leftover unattached policy grants nothing.
    if (isNew) await iam("DeletePolicy", { PolicyArn }).catch(() => {});
    if (error.code !== "LimitExceeded") throw error;
    throw new Error(`${name} has no room for another policy. Remove some grants, and grant a pattern that covers them.`);
  });
}

export async function removePolicyGrant(kind, name, PolicyName) {
  const who = { [`${kind}Name`]: name };
  const attached = (await all(iam, `ListAttached${kind}Policies`, "AttachedPolicies", who)).find((each) => each.PolicyName === PolicyName);
  const deleteInline = () => iam(`Delete${kind}Policy`, { ...who, PolicyName });
  if (!attached) return void (await deleteInline());
  await iam(`Detach${kind}Policy`, { ...who, PolicyArn: attached.PolicyArn });
  // The same grant may also be stored inline.
  if (PolicyName.startsWith("conclave-")) await unless("NoSuchEntity", deleteInline());
}

/** Deletes a repository's role unless it has policies or a boundary, as `conclave access revoke` does. Returns whether it did. */
export async function deleteRoleIfUnused(RoleName) {
  const answers = await Promise.all(["GetRole", "ListRolePolicies", "ListAttachedRolePolicies"].map((action) => iam(action, { RoleName })));
  const [{ Role }, { PolicyNames }, { AttachedPolicies }] = answers;
  if (Role.PermissionsBoundary || PolicyNames?.length || AttachedPolicies?.length) return false;
  await iam("DeleteRole", { RoleName });
  return true;
}

/** Returns a function that finds a grant by `Right` and `Pattern`, among those that the holder of `listed` has now. */
async function grantFinder(listed) {
  const grants = (await all(conclave, "ListAccessGrants", "Grants")).filter((each) => ["Kind", "Name", "Role"].every((key) => each[key] === listed[key]));
  return ({ Right, Pattern }) => grants.find((each) => each.Right === Right && each.Pattern === Pattern);
}

/** Whether one grant certainly gives everything that the other does. */
function covers(wide, narrow) {
  const [, prefix] = wide.Pattern.match(/^([^*?$]*)\*$/) ?? [];
  const coversNames = wide.Pattern === narrow.Pattern || (prefix !== undefined && narrow.Pattern.startsWith(prefix));
  return coversNames && (wide.Right === "write" || narrow.Right === "read");
}

/**
 * Replaces the listed grant `old` with `next`, which has a `Right` and a `Pattern`. IAM changes one policy at a time. If
 * one grant covers the other, both exist for a moment, so that programs keep their access. Otherwise the two together
 * would give more than either, so the old one goes first.
 */
export async function replacePolicyGrant(kind, name, old, next) {
  checkedDocument(kind, next.Right, next.Pattern);
  if (old.Kind === "repository" && next.Pattern.includes("${")) throw new Error("A grant to a repository takes no policy variable. Name the folder.");
  const find = await grantFinder(old);
  if (!find(old)) throw new Error("The grant has changed or ended meanwhile. Reload the page.");
  if (old.Right === next.Right && old.Pattern === next.Pattern) return;
  if (find(next)) throw new Error(`${old.Name} has that grant already. Revoke this one instead.`);

  const add = ({ Right, Pattern }) => addPolicyGrant(kind, name, Right, Pattern);
  const failWith = (text) => (cause) => Promise.reject(new Error(`${text} ${cause.message}`));
  async function restore() {
    // A call without an answer may have stored the new grant. A hand-written policy of its name is not listed, and stays.
    const stored = (await grantFinder(old))(next);
    if (stored) await removePolicyGrant(kind, name, stored.PolicyName);
    await add(old);
  }

  if (covers(old, next) || covers(next, old)) {
    await add(next);
    await removePolicyGrant(kind, name, old.PolicyName).catch(failWith("The new grant is stored, but the old one may remain. Reload the page, and revoke it."));
    return;
  }
  await removePolicyGrant(kind, name, old.PolicyName);
  try {
    await add(next);
  } catch (error) {
    await restore().catch(failWith(`The grant to ${old.Right} ${old.Pattern} is revoked, and could not be restored. Reload the page, and grant it again.`));
    throw error;
  }
}
