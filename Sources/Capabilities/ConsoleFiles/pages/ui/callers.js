// Formats caller ARNs for display.

import { parseARN } from "../api/arn.js";
import { ownAccount, session } from "../api/session.js";

/**
 * Returns the short name of the secret among `secretARNs` whose rotation has this role, or undefined. Such a role has
 * the path of functions' roles, which takes IAM rights to create, and the name that NewFunction.generatedName derives
 * from the secret's name and random suffix.
 */
export function rotatedSecretName(roleARN, secretARNs) {
  const [, account, name, region] = roleARN?.match(/^arn:[^:]+:iam::(\d+):role\/conclave-functions\/([\w-]+)@([\w-]+)$/) ?? [];
  if (!name) return undefined;
  const digest = name.match(/-[\da-f]{6}$/)?.[0];
  for (const arn of secretARNs) {
    const [, secret, suffix] = arn.match(`:secretsmanager:${region}:${account}:secret:(.+)(-\\w{6})$`) ?? [];
    const generated = (end) => secret.replace(/[^a-z\d]/gi, "-").slice(end.length - 28).replace(/^-+/, "") + suffix + end;
    if (secret && (name === generated("") || (digest && name === generated(digest)))) return secret.split("/").findLast(Boolean);
  }
  return undefined;
}

/** The author of the versions that `conclave operator undo` writes. */
export const UNDO_AUTHOR = "conclave-undo";

/**
 * Returns a function's name if `arn` is its session in the role that is created for it. The session's name alone proves
 * nothing, since whoever assumes a role chooses it.
 */
export function functionOf(arn, region = session.region) {
  const { account, resource = "" } = parseARN(arn);
  const name = resource.split("/").at(-1);
  return account === ownAccount() && resource === `assumed-role/${name}@${region}/${name}` ? name : undefined;
}

/** Returns a short name such as "root", "ann", or "ann@example.org as payments". The role of grants is left out. */
export function nameInAccount(arn, region) {
  if (arn === UNDO_AUTHOR) return "An operator";
  if (functionOf(arn, region)) return `The function ${functionOf(arn, region)}`;
  return (parseARN(arn).resource ?? arn.replace(/.*:/, "")).replace(/^(user.*|assumed-role\/conclave-people)\//, "").replace(/^assumed-role\/(.+)\/(.+)/, "$2 as $1");
}

/** Returns a caller's short name, with the account if that is not the user's own. */
export function callerName(arn) {
  const { account } = parseARN(arn);
  return account && account !== ownAccount() ? `${nameInAccount(arn)} in account ${account}` : nameInAccount(arn);
}
