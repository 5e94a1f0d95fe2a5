// Finds who can read an environment, with the query of `conclave access who-can`. An environment is a folder, and the
// JSON secret that is named like it: dev/shop for dev/shop/.

import { parseARN } from "../api/arn.js";
import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { ownARN } from "../api/session.js";
import { ownSecretName } from "../ui/folders.js";
import { accessText } from "./terms.js";

/**
 * @typedef {{ principal: string, type: string, only_if: string[] }} Trusted
 * @typedef {object} Reason One way in which a principal reads some of the secrets.
 * @property {string} principal
 * @property {string} type
 * @property {string[]} by
 * @property {string[]} only_if
 * @property {Trusted[]} [assumed_by]
 * @property {boolean} [assumed_by_is_truncated]
 * @property {string[]} [teams]
 * @typedef {Reason & { names: string[] }} Access
 * @typedef {{ principal: string, type: string, accesses: Access[] }} Reader
 * @typedef {{ names: string[], arns: string[], readers: Reader[], notes: string[], gaps: string[],
 *   homeRegion?: string }} Report
 * @typedef {{ Kind: string, Name: string, Right: string, Pattern?: string, Approvers?: string, Role?: string }} Grant
 */

/** @param {string} arn */
const nameOf = (arn) => parseARN(arn).resource.slice("secret:".length, -"-AbCdEf".length);

/**
 * @param {string} secret A name or a pattern.
 */
async function pagesAbout(secret) {
  const pages = [];
  let next_token;
  do {
    const page = await conclave("ListSecretAccess", { secret, folder: true, next_token });
    pages.push(page);
    // An exact name sorts before all that begin with it, so further pages would only scan other applications.
    next_token = secret.endsWith("*") ? page.next_token : undefined;
  } while (next_token);
  return pages;
}

/** @param {Access[]} accesses */
function readersOf(accesses) {
  /** @type {Map<string, Reader>} */
  const readers = new Map();
  for (const access of accesses) {
    const { principal, type } = access;
    const reader = readers.get(`${type} ${principal}`) ?? { principal, type, accesses: [] };
    reader.accesses.push(access);
    readers.set(`${type} ${principal}`, reader);
  }
  return [...readers.values()].sort((one, other) => one.principal.localeCompare(other.principal));
}

/** @type {(grant: Grant, folder: string) => boolean} */
function mayCover({ Right, Pattern }, folder) {
  if (Right === "admin") return true;
  if (!Pattern || Pattern.startsWith("ssm:")) return false;
  const start = Pattern.replace(/[*?$].*/, "");
  return (
    start.startsWith(folder) || Pattern === ownSecretName(folder) || (start !== Pattern && folder.startsWith(start))
  );
}

/** @type {(grant: Grant) => Access} */
function accessByGrant(grant) {
  const [type, name] = grant.Kind === "repository" ? ["role", grant.Role ?? ""] : [grant.Kind, grant.Name];
  const principal = ["user", "role"].includes(type) ? ownARN("iam", "", `${type}/${name}`) : name;
  const only_if = grant.Approvers ? [`${grant.Approvers} approves a request`] : [];
  return {
    principal,
    type,
    by: [`the grant to ${accessText({ Right: grant.Right, Pattern: grant.Pattern })}`],
    only_if,
    names: [],
  };
}

/**
 * The node evaluates only secrets that exist. For an environment without any, this lists the grants that may cover it,
 * so that its tokens can be seen and revoked. It takes only the first page, since the list is the whole account's.
 * @param {string} folder
 */
async function accessByGrants(folder) {
  const gap = "There is no secret here that you can see, so policies were not checked.";
  if (await missingRight(["conclave:ListAccessGrants", "*"])) return { accesses: [], gaps: [gap] };
  /** @type {{ Grants: Grant[], NextToken?: string }} */
  const { Grants, NextToken } = await conclave("ListAccessGrants");
  const scope = NextToken
    ? `Only the account's first ${Grants.length} grants were searched.`
    : "Only grants are listed.";
  return { accesses: Grants.filter((grant) => mayCover(grant, folder)).map(accessByGrant), gaps: [gap, scope] };
}

/**
 * @param {string} folder
 * @returns {Promise<Report>} `gaps` say why readers may be missing.
 */
export async function folderReaders(folder) {
  const pages = (await Promise.all([`${folder}*`, ownSecretName(folder)].map(pagesAbout))).flat();
  /** @type {string[]} */
  const arns = pages.flatMap((page) => page.folder.resources);
  const names = [...new Set(arns.map(nameOf))];
  const accesses = pages.flatMap(({ folder: { entries, resources } }) =>
    entries.map((/** @type {{ reader: Reason, resources: number[] }} */ entry) => ({
      ...entry.reader,
      names: entry.resources.map((index) => nameOf(resources[index])),
    })),
  );
  const found = names.length ? { accesses, gaps: [] } : await accessByGrants(folder);
  // Beside a JSON secret, the token of the empty folder reads nothing yet, but must stay in view.
  if (names.length && !names.some((name) => name.startsWith(folder))) {
    const isUnlisted = (/** @type {Access} */ { type, principal }) =>
      type === "user" && !accesses.some((each) => each.principal === principal);
    found.accesses = [...accesses, ...(await accessByGrants(folder)).accesses.filter(isUnlisted)];
  }
  return {
    names,
    arns,
    readers: readersOf(found.accesses),
    notes: [...new Set(pages.flatMap((page) => page.notes))],
    gaps: [...new Set([...found.gaps, ...pages.flatMap((page) => page.folder.missing)])],
    homeRegion: pages[0].folder.home_region,
  };
}
