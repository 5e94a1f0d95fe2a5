// Renders the readers of an environment: users with their keys, and everybody else.

import { missingRight } from "../api/rights.js";
import { accountOf, ownAccount } from "../api/session.js";
import { button } from "../ui/actions.js";
import { rotatedSecretName } from "../ui/callers.js";
import { breakable, h } from "../ui/dom.js";
import { badge, count, fold, inPages, link, table, time } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { keyAge, keysOf } from "./access-keys.js";
import { revokeKeyButton } from "./key-revocation.js";
import { lastUse } from "./key-use.js";
import { mapInTurns } from "./names.js";
import { askForToken } from "./token-dialog.js";
import { principalTitle, TYPES } from "./who-can.js";

/**
 * @typedef {import("./folder-readers.js").Access} Access
 * @typedef {import("./folder-readers.js").Reader} Reader
 * @typedef {import("./folder-readers.js").Report} Report
 * @typedef {import("./token-creation.js").Key & import("./key-use.js").KeyUse} Key
 */

/** Keys take calls for each user, so they are loaded only for the users on the page. */
const USERS_PER_PAGE = 10;
const OTHERS_PER_PAGE = 25;
const NAMES_SHOWN_MAX = 3;
const FUNCTION_SERVICE = "lambda.amazonaws.com";

/** @param {Reader} reader */
const isOwnUser = ({ type, principal }) => type === "user" && accountOf(principal) === ownAccount();

/** @param {{ principal: string, type: string }} reader */
function title({ principal, type }) {
  return principalTitle({ principal, type, grantee: ["team", "person", "group"].includes(type) });
}

/** @param {Reader} reader */
function kindOf({ type, accesses }) {
  const isForJobs = accesses.some(({ assumed_by = [] }) => assumed_by.some((each) => each.type === "provider"));
  return isForJobs ? "Role of jobs or pods" : (Reflect.get({ ...TYPES, group: "Group" }, type) ?? "");
}

/**
 * Names a reader that is no user. A role counts as a rotation only if nothing but functions can assume it.
 * @type {(reader: Reader, secretARNs: string[]) => unknown}
 */
function who(reader, secretARNs) {
  const { assumed_by: trusted, assumed_by_is_truncated: isCut, teams } = reader.accesses[0];
  const isForFunctions = !isCut && !teams?.length && trusted?.every(({ principal }) => principal === FUNCTION_SERVICE);
  const rotated = isForFunctions && rotatedSecretName(reader.principal, secretARNs);
  if (!rotated) return [title(reader), h("small", kindOf(reader))];
  return [h("strong", breakable(`The rotation of ${rotated}`)), h("small", "Role ", title(reader))];
}

/** @type {(names: string[], total: number) => unknown} */
function extent(names, total) {
  if (!total) return undefined;
  if (!names.length) return "None of these secrets yet";
  if (names.length === total) return total === 1 ? "The only secret" : `All ${count(total, "secret")}`;
  const rest = names.length - NAMES_SHOWN_MAX;
  return [breakable(names.slice(0, NAMES_SHOWN_MAX).join(", ")), rest > 0 && ` and ${rest} more`];
}

/** @param {string[]} conditions */
const conditionLines = (conditions) => conditions.map((text) => h("small", h("strong", "Only if "), text));

/** @param {Access} access */
function assumers({ assumed_by: trusted, assumed_by_is_truncated: isCut, teams = [] }) {
  return [
    trusted?.map((each) => [h("small", "Assumed by ", title(each)), conditionLines(each.only_if)]),
    isCut && h("small", "Others may assume this role too."),
    teams.map((team) => h("small", `The team ${team} signs in to it.`)),
  ];
}

/** @type {(reader: Reader, total: number) => unknown} */
function reads({ type, accesses }, total) {
  /** @param {Access[]} some */
  const namesOf = (some) => [...new Set(some.flatMap(({ names }) => names))];
  const certain = accesses.filter(({ only_if }) => !only_if.length);
  const conditional = accesses.filter(({ only_if }) => only_if.length);
  const places = new Set(accesses.flatMap(({ by }) => by.map((place) => place.replace(/^statement \d+ of /, ""))));
  const reasons = [
    type === "root" && h("small", "The root needs no policy."),
    [...places].map((place) => h("small", "By ", breakable(place))),
    conditionLines([...new Set(conditional.flatMap(({ only_if }) => only_if))]),
    assumers(accesses[0]),
  ];
  return [
    certain.length > 0 && h("div", extent(namesOf(certain), total)),
    conditional.length > 0 && h("div", extent(namesOf(conditional), total), " ", badge("Conditional", "warn")),
    fold("Why", h("div", reasons)),
  ];
}

/**
 * Links to a key's calls in the audit trail, or returns undefined if the caller may not search it.
 * @param {string} id
 */
async function callsLink(id) {
  if (await missingRight(["conclave:SearchAuditRecords", "*"])) return undefined;
  const element = link("Its calls", "audit", { person: id, since: "all" });
  element.ariaLabel = `Its calls: ${id}`;
  return element;
}

/** @type {(key: Key, userARN: string) => Element} */
function replaceButton({ UserName: user, AccessKeyId: replaces }, userARN) {
  const replace = () => askForToken({ subject: user, user, isUserFixed: true, patterns: [], sources: [], replaces });
  const options = { tone: "", of: replaces, needs: ["iam:CreateAccessKey", userARN] };
  return button("Replace", replace, options);
}

/** @type {(key: Key, buttons: unknown) => Promise<Element>} */
async function keyEntry(key, buttons) {
  const calls = await callsLink(key.AccessKeyId);
  return h(
    "div",
    h(".row", h("code", key.AccessKeyId), keyAge(key)),
    h("small", "Created: ", time(key.CreateDate)),
    h("small", "Last use: ", lastUse(key)),
    h(".row.key-actions", buttons, calls),
  );
}

/** @type {(reader: Reader, isReadOnly: boolean) => Promise<unknown>} */
async function keysCell({ principal }, isReadOnly) {
  if (await missingRight(["iam:ListAccessKeys", principal])) return h("span.quiet", "You may not see its keys.");
  /** @type {Key[]} */
  const keys = await keysOf(principal.split("/").at(-1), principal);
  if (!keys.length) return h("span.quiet", "No keys");
  keys.sort((one, other) => one.CreateDate.localeCompare(other.CreateDate));
  const changeable = isReadOnly ? [] : keys.filter(({ Status }) => Status === "Active");
  // A user can have only two keys, so a replacement has no room beside two active ones.
  const isFull = changeable.length > 1;
  /** @param {Key} key */
  const buttons = (key) => [!isFull && replaceButton(key, principal), revokeKeyButton(key, principal)];
  const entries = await Promise.all(keys.map((key) => keyEntry(key, changeable.includes(key) && buttons(key))));
  const advice = "Two keys are active. To finish a replacement, deploy the new token, then revoke the old key.";
  return h(".stack", entries, isFull && h("small", advice));
}

/**
 * Lists first the users whose grant names the folder, since those are the application's own.
 * @param {string} folder
 * @param {Report} report
 */
export function usersTable(folder, { readers, names, homeRegion }) {
  // A grant's policy is named after its pattern.
  const policy = `conclave-read-${folder
    .match(/[a-z\d]+/gi)
    ?.join("-")
    .slice(0, 64)}-`;
  /** @param {Reader} reader */
  const rank = ({ accesses }) => Number(!accesses.some(({ by }) => by.some((place) => place.includes(policy))));
  const users = readers.filter(isOwnUser).sort((one, other) => rank(one) - rank(other));
  return inPages(users, USERS_PER_PAGE, async (/** @type {Reader[]} */ some) => {
    // The permissions are checked up front, so that they are batched into one call.
    const actions = ["iam:ListAccessKeys", "iam:GetAccessKeyLastUsed", "iam:UpdateAccessKey", "iam:CreateAccessKey"];
    await Promise.all(some.flatMap(({ principal }) => actions.map((action) => missingRight([action, principal]))));
    const cells = await mapInTurns(some, (/** @type {Reader} */ user) =>
      attempt(() => keysCell(user, Boolean(homeRegion))),
    );
    /** @type {Record<string, (user: Reader) => unknown>} */
    const columns = {
      User: title,
      Reads: (user) => reads(user, names.length),
      Keys: (user) => cells[some.indexOf(user)],
    };
    return h(".readers", table(some, columns, "No token was found."));
  });
}

/** @param {Report} report */
export function othersTable({ readers, names, arns }) {
  const order = ["public", "team", "person", "role"].reverse();
  const others = readers.filter((reader) => !isOwnUser(reader));
  others.sort((one, other) => order.indexOf(other.type) - order.indexOf(one.type));
  /** @type {Record<string, (reader: Reader) => unknown>} */
  const columns = {
    Who: (reader) => who(reader, arns),
    Reads: (reader) => reads(reader, names.length),
  };
  const draw = (/** @type {Reader[]} */ some) => h(".readers", table(some, columns, "No grant was found."));
  return inPages(others, OTHERS_PER_PAGE, draw);
}
