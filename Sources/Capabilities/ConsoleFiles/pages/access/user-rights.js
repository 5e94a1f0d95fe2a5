// Names everything that gives a user access, which each of the user's keys has too.

import { missingRight } from "../api/rights.js";
import { conclave, ifAllowed } from "../api/services.js";
import { breakable, h } from "../ui/dom.js";

/**
 * @param {string} user
 * @returns {Promise<string[] | undefined>} Undefined if the caller may not list them.
 */
export async function rightsOf(user) {
  if (await missingRight(["conclave:ListAccessGrants", "*"])) return undefined;
  return (await ifAllowed(conclave("ListAccessGrants", { GranteeKind: "user", GranteeName: user })))?.GranteeAccess;
}

/**
 * @param {string} user
 * @param {string[] | undefined} rights
 */
export function rightsList(user, rights) {
  if (!rights) {
    return h("p", `The rights of ${user} could not be listed, so it may even be an administrator. Check them first.`);
  }
  if (!rights.length) return h("p", `No grant or policy of its own gives ${user} access to secrets yet.`);
  const items = rights.map((right) => h("li", breakable(right)));
  return [h("p", `Each key of ${user} has access through:`), h("ul", items)];
}
