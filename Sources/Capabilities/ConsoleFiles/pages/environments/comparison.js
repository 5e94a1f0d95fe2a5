// Lines up the secrets of several folders. An "entry" is a name relative to the folders, and has one "slot" for each
// folder. A "row" is an entry or one of its JSON members, and has one "cell" for each slot.
//
// An application can also be one JSON secret that is named like its folder: dev/shop for dev/shop/. Those secrets form
// the "own" entry.

import { parseDenial } from "../api/denial.js";
import { missingRight } from "../api/rights.js";
import { ifAllowed, secrets } from "../api/services.js";
import { ownARN, session } from "../api/session.js";
import { requestable } from "../requests/names.js";
import { isReplica } from "../secrets/badges.js";
import { needs } from "../secrets/needs.js";
import { mayList, searchUpTo } from "../secrets/search.js";
import { currentVersion } from "../secrets/value.js";
import { ownSecretName } from "../ui/folders.js";
import { isProduction, stageOf } from "./stages.js";
import { readValue, summaries, WHOLE } from "./values.js";

const SECRETS_MAX = 5_000;
const WRITE_CHECKS_MAX = 100;

/** The ARN that a secret of this name would have, with a placeholder for the random suffix. */
const arnFor = (name) => ownARN("secretsmanager", session.region, `secret:${name}-AAAAAA`);
const versionOf = (secret) => currentVersion({ VersionIdsToStages: secret.SecretVersionsToStages });

const tooMany = (folder) => new Error(`${folder} has more than ${SECRETS_MAX.toLocaleString("en")} secrets. Choose the folders inside it.`);

async function secretsIn(folder) {
  const { found, isWhole } = await searchUpTo(SECRETS_MAX, { Prefix: folder, IncludePlannedDeletion: true });
  if (!isWhole) throw tooMany(folder);
  found.push(...(await searchUpTo(1, { Names: [ownSecretName(folder)], IncludePlannedDeletion: true })).found);
  for (const secret of found) if (summaries.get(secret.ARN)?.version !== versionOf(secret)) summaries.delete(secret.ARN);
  return found;
}

/** Returns the names that ListSecrets gives the caller. Unlike SearchSecrets, it includes secrets that they may not describe. */
async function listedNames(folder) {
  if (!(await mayList())) return [];
  const names = [];
  let NextToken;
  do {
    const page = await ifAllowed(secrets("ListSecrets", { Filters: [{ Key: "name", Values: [folder] }], SortBy: "name", NextToken }));
    names.push(...(page?.SecretList ?? []).map((secret) => secret.Name).filter((name) => name.startsWith(folder)));
    if (names.length > SECRETS_MAX) throw tooMany(folder);
    NextToken = page?.NextToken;
  } while (NextToken);
  return names;
}

/** Returns the `names` and `patterns` that the caller can request in the folder. */
async function offersIn(folder) {
  const names = [];
  let page;
  do {
    // The page is useful without offers, so their failure does not stop it.
    page = await requestable({ Prefix: ownSecretName(folder), NextToken: page?.NextToken }).catch(() => ({ Names: [], Patterns: [] }));
    names.push(...page.Names);
    if (names.length > SECRETS_MAX) throw tooMany(folder);
  } while (page.NextToken);
  const isRelated = (start) => start.startsWith(folder) || folder.startsWith(start);
  return { names, patterns: page.Patterns.filter((pattern) => isRelated(pattern.replace(/[*?].*/, ""))) };
}

/**
 * A slot's `state` is "present", "empty" (no value yet), "deleted", "missing", or "hidden" if it may not be described.
 * `loadEntries` changes it to "inFolder" or "inSecret" if the environment keeps its variables in the other layout.
 */
async function newSlot(name, secret, isListed) {
  if (secret) return { name, secret, exists: !secret.DeletedDate, state: secret.DeletedDate ? "deleted" : versionOf(secret) ? "present" : "empty" };
  return { name, exists: isListed, state: isListed || (await missingRight(["secretsmanager:DescribeSecret", arnFor(name)])) ? "hidden" : "missing" };
}

/** Whether the caller may be able to create a secret in the folder, or to change one of its first `secrets`. */
async function mayWriteIn(folder, secrets) {
  const creating = ["secretsmanager:CreateSecret", [`${folder}NAME`, ownSecretName(folder)].map(arnFor)];
  const changing = ["secretsmanager:PutSecretValue", secrets.slice(0, WRITE_CHECKS_MAX).map(({ ARN }) => ARN)];
  return !(await missingRight(creating)) || (secrets.length > 0 && !(await missingRight(changing)));
}

/**
 * Lists the folders. Returns `entries`, a map by name; `entry`, which adds an entry unless it exists; `ownName`, the own
 * entry's name; and the `patterns` that the caller can request. `columns` has each folder's `isWritable`, and its
 * `layout`: "secret" if it has only its own secret, and "folder" if it has only others.
 */
export async function loadEntries(folders, stagedNames) {
  const offers = await Promise.all(folders.map(offersIn));
  // ListSecrets goes first, so that a secret created between the two calls is not taken for a hidden one.
  const listed = new Set([...(await Promise.all(folders.map(listedNames))), ...offers.map(({ names }) => names)].flat());
  const found = await Promise.all(folders.map(secretsIn));
  const described = new Map(found.flat().map((secret) => [secret.Name, secret]));
  const inUse = [...found.flat().filter((secret) => !secret.DeletedDate).map((secret) => secret.Name), ...listed, ...stagedNames];
  const names = folders.map((folder) => inUse.filter((name) => name.startsWith(folder)).map((name) => name.slice(folder.length)));
  const hasOwn = folders.map((folder) => inUse.includes(ownSecretName(folder)));
  const layouts = hasOwn.map((has, column) => (names[column].length ? !has && "folder" : has && "secret"));
  // No secret's name has a star, so this cannot collide with another entry.
  const ownName = stageOf(folders[0])?.pattern.slice(0, -1) ?? "*";
  const entries = new Map();

  async function entry(name) {
    const isOwn = name === ownName;
    async function slotIn(folder, column) {
      const secretName = isOwn ? ownSecretName(folder) : folder + name;
      const slot = await newSlot(secretName, described.get(secretName), listed.has(secretName));
      const hasOtherLayout = !slot.exists && layouts[column] === (isOwn ? "folder" : "secret");
      return { ...slot, isProduction: isProduction(folder), ...(hasOtherLayout && { state: isOwn ? "inFolder" : "inSecret" }) };
    }
    const slots = await Promise.all(folders.map(slotIn));
    if (!entries.has(name)) entries.set(name, { name, slots, isOwn });
    return entries.get(name);
  }

  await Promise.all([...new Set(names.flat()), ...(hasOwn.includes(true) ? [ownName] : [])].map(entry));
  const columns = await Promise.all(folders.map(async (folder, column) => ({ layout: layouts[column], isWritable: await mayWriteIn(folder, found[column]) })));
  return { entries, entry, ownName, columns, patterns: [...new Set(offers.flatMap(({ patterns }) => patterns))] };
}

export const writeNeeds = ({ name, secret }) =>
  secret ? needs(secret, "PutSecretValue", "UpdateSecretVersionStage") : [["secretsmanager:CreateSecret", arnFor(name)]];

/** Sets `isChecked`, and `deniedRight` if the caller may not read the slot's value. */
export async function checkReading(slot) {
  if (slot.state === "present") slot.deniedRight ??= await missingRight(needs(slot.secret, "GetSecretValue"));
  slot.isChecked = true;
}

/** Also sets `whyReadOnly` if the slot cannot be changed. */
export async function checkRights(slot) {
  if (slot.state === "hidden") return void (slot.whyReadOnly = "You may not see a secret of this name.");
  if (slot.state === "deleted") return void (slot.whyReadOnly = "It is scheduled for deletion. Restore it first.");
  const [lacking] = await Promise.all([missingRight(writeNeeds(slot)), checkReading(slot)]);
  const right = slot.deniedRight ?? lacking;
  const isCopy = slot.secret && isReplica(slot.secret);
  slot.whyReadOnly = isCopy ? `It is a replica. Change it in ${slot.secret.PrimaryRegion}.` : right && `You need the right ${right}.`;
}

/** Reads the slot's stored value, if it has one. A failure is thrown, and also noted in the slot. */
export async function readSlot(slot) {
  if (slot.state !== "present") return undefined;
  slot.error = undefined;
  try {
    return await readValue(slot.secret);
  } catch (error) {
    if (error.code !== "AccessDenied") slot.error = error;
    else slot.deniedRight = parseDenial(error.message).isByKey ? "kms:Decrypt" : "secretsmanager:GetSecretValue";
    throw error;
  }
}

/**
 * A cell shows the staged value if there is one. Its `state` is its slot's, except that "present" becomes "known" (with
 * a `digest`), "unread", "denied" or "failed", and for a member also "missing" or "plain" (not in a JSON object).
 */
function newCell(slot, key, change) {
  const summary = change?.summary ?? summaries.get(slot.secret?.ARN);
  const cell = { slot, key, state: slot.state, isStaged: Boolean(change) && (key === WHOLE || change.edits.has(key)) };
  if (!change && slot.state !== "present") return cell;
  if (!change && (slot.deniedRight || slot.error)) cell.state = slot.deniedRight ? "denied" : "failed";
  else if (!summary) cell.state = "unread";
  else cell.state = (cell.digest = summary.digests.get(key)) ? "known" : summary.isObject ? "missing" : "plain";
  cell.isCredential = summary?.credentials.has(key);
  cell.isSpecific = summary?.specific.has(key);
  cell.isStructured = summary?.structured.has(key);
  return cell;
}

export const hasValue = (cell) => cell.state === "known" || cell.state === "unread";
export const isAbsent = (cell) => ["missing", "empty", "deleted"].includes(cell.state);

function newRow(entry, key, changes) {
  const cells = entry.slots.map((slot) => newCell(slot, key, changes.get(slot.name)));
  const digests = [...new Set(cells.map((cell) => cell.digest).filter(Boolean))];
  const has = (...states) => cells.some((cell) => states.includes(cell.state));
  const sharesWith = (cell, other) => other.digest === cell.digest && other.slot.isProduction !== cell.slot.isProduction;
  for (const cell of cells) cell.isShared = Boolean(cell.digest && cell.isCredential) && cells.some((other) => sharesWith(cell, other));
  return {
    entry, key, cells, digests,
    isMissing: cells.some(isAbsent),
    isShared: cells.some((cell) => cell.isShared),
    isDifferent: digests.length > 1 || has("plain"),
    isEqual: cells.length > 1 && digests.length === 1 && cells.every((cell) => cell.digest),
    isUnknown: has("unread", "failed", "denied", "hidden", "inFolder", "inSecret"),
    isUnread: has("unread", "failed"),
    isStaged: cells.some((cell) => cell.isStaged),
  };
}

/**
 * Returns the row of each entry, sorted by name. Its `members` are the rows of the JSON members known so far. A row that
 * `isLogin` is listed without them, so it reports their shared credentials.
 */
export function buildRows(entries, changes) {
  return [...entries.keys()].sort().flatMap((name) => {
    const entry = entries.get(name);
    if (!entry.slots.some((slot) => changes.has(slot.name) || slot.exists)) return [];
    const known = entry.slots.flatMap((slot) => [summaries.get(slot.secret?.ARN), changes.get(slot.name)?.summary]);
    const keys = [...new Set(known.flatMap((summary) => [...(summary?.digests.keys() ?? [])]))].filter((key) => key !== WHOLE);
    const row = { ...newRow(entry, WHOLE, changes), members: keys.sort().map((key) => newRow(entry, key, changes)) };
    const isLogin = known.some((summary) => summary?.isLogin);
    return isLogin ? { ...row, isLogin, isShared: row.members.some((member) => member.isShared) } : row;
  });
}
