// Stages changes to secrets in memory, and saves each with compare-and-set.
//
// A change has the secret's `name`, its description `secret` unless it is new, the stored value `base`, the new `value`,
// and `edits`, their differences. `origins` maps the keys of copied parts to `{ label, secret, sources,
// leftProduction }`. `conflicts` holds the keys of the parts that somebody else has also changed. protection.js adds
// `protection` and `dropped`. `login` holds the members that the person has chosen after the node refused a login.

import { secrets, unless } from "../api/services.js";
import { hasOpaqueRotation, isLoginRefusal } from "../secrets/owned-login.js";
import { pendingVersion } from "../secrets/value.js";
import { requireProtection } from "./protection.js";
import { differences, isSamePart, membersOf, partsOf, readValue, summaries, summarize, WHOLE, withParts } from "./values.js";

const VALUE_BYTES_MAX = 65_536;
const SAVE_ATTEMPTS = 3;
/** The temporary label of a version that is not current yet. `conclave secret edit` uses the same. */
const DRAFT_LABEL = "CONCLAVE_EDIT";

export const DOTENV_ORIGIN = { label: "the .env file" };

export const newChange = (name, secret, base) => ({ name, secret, base, value: base, origins: new Map(), edits: new Map(), conflicts: new Set() });
export const originOf = ({ origins }, key) => origins.get(origins.has(key) ? key : WHOLE);

function refuseCopyOverRotation(change) {
  if (!hasOpaqueRotation(change.secret) || ![...change.edits].some(([key, { before }]) => before && originOf(change, key))) return;
  throw new Error("This secret rotates, so a copied value would not match its database. Edit the value if you must change it.");
}

/** Recomputes `edits`. A conflict on a member ends when that member equals the stored one. */
function updateEdits(change) {
  change.edits = change.value ? differences(change.base, change.value) : new Map();
  const resolved = [...change.conflicts].filter((key) => key !== WHOLE && !change.edits.has(key));
  for (const key of resolved) change.conflicts.delete(key);
  if (resolved.length && !change.conflicts.size) change.error = undefined;
}

/** Recomputes what depends on the change's values, and drops the change if it has no effect. */
async function update(changes, change) {
  const { value } = change;
  updateEdits(change);
  if (!change.edits.size) return void changes.delete(change.name);
  const summary = await summarize(value, change.name);
  if (change.value === value) change.summary = summary;
}

/** Returns the origins that outlast `parts`. When a whole value is retyped, its untouched parts are still copies. */
function keptOrigins(change, parts, origin) {
  if (!parts.has(WHOLE)) return change.origins;
  const typed = partsOf(parts.get(WHOLE), origin ? [] : [...change.edits.keys()]);
  return [...typed].filter(([key, part]) => isSamePart(part, change.edits.get(key).after)).map(([key]) => [key, originOf(change, key)]);
}

/** Applies `parts` to the staged change of the same secret, or else to `fresh`. `origin` is undefined for typed parts. */
export async function stage(changes, fresh, parts, origin) {
  const change = changes.get(fresh.name) ?? fresh;
  const value = withParts(change.value, parts);
  if (value && !value.isBinary && new TextEncoder().encode(value.text).length > VALUE_BYTES_MAX) {
    throw new Error("The value is too long: a secret holds 64 KB.");
  }
  if (!origin && isSamePart(value, change.value)) return;
  const origins = new Map([...keptOrigins(change, parts, origin), ...[...parts.keys()].map((key) => [key, origin])]);
  refuseCopyOverRotation({ ...change, origins, edits: differences(change.base, value) });
  changes.set(change.name, Object.assign(change, { value, origins, login: undefined }));
  await update(changes, change);
}

/** Returns changes that create a secret for each variable that is not empty. `settings` are members of CreateSecret. */
export async function stageVariables(folder, variables, settings, origin) {
  const changes = new Map();
  for (const [name, text] of variables) {
    if (text) await stage(changes, { ...newChange(folder + name), settings }, new Map([[WHOLE, { text }]]), origin);
  }
  return changes;
}

/** Reverts the parts `keys` of a change to their stored values. */
export async function unstage(changes, name, keys) {
  const change = changes.get(name);
  if (!change) return;
  change.value = keys.includes(WHOLE) ? undefined : withParts(change.value, partsOf(change.base, keys));
  await update(changes, change);
}

/** Moves a change onto the value that somebody else has stored, keeps their other members, and records conflicts. */
function rebase(change, current) {
  const isByMember = !change.edits.has(WHOLE) && (change.base || !change.origins.has(WHOLE));
  const theirs = isByMember && membersOf(current);
  const collides = ([key, { before, after }]) => ![before, after].some((part) => isSamePart(part, theirs.get(key)));
  if (theirs) for (const [key] of [...change.edits].filter(collides)) change.conflicts.add(key);
  else if (differences(change.base, current).size) change.conflicts.add(WHOLE);
  // Between them, the two changes may have removed every member.
  if (theirs) change.value = withParts(current, new Map([...change.edits].map(([key, { after }]) => [key, after]))) ?? { text: "{}" };
  change.base = current;
  updateEdits(change);
}

const valueMembers = ({ text, isBinary }) => ({ [isBinary ? "SecretBinary" : "SecretString"]: text, ClientRequestToken: crypto.randomUUID() });

async function noteStored(change, value, version) {
  change.base = { ...value, version };
  summaries.set(change.secret.ARN, await summarize(change.base, change.name));
}

/** Returns false if the name is taken. A policy is stored before the value, which is never readable without it. */
async function create(change) {
  await requireProtection(change, false);
  const { name, value, settings, protection: { KmsKeyId, ResourcePolicy } } = change;
  const request = { KmsKeyId, ...settings, Name: name, ...(ResourcePolicy ? {} : valueMembers(value)) };
  let created = await unless("ResourceExists", secrets("CreateSecret", { ClientRequestToken: crypto.randomUUID(), ...request }));
  if (!created) return false;
  change.secret = { ARN: created.ARN, Name: name };
  if (ResourcePolicy) {
    await secrets("PutResourcePolicy", { SecretId: created.ARN, ResourcePolicy });
    created = await secrets("PutSecretValue", { SecretId: created.ARN, ...valueMembers(value) });
  }
  await noteStored(change, value, created.VersionId);
  return true;
}

/**
 * Replaces the value only if `base` is still current, and returns whether it was. PutSecretValue has no condition but
 * moving a label does, so the value is written as a draft and then made current.
 */
async function replace(change) {
  const { secret: { ARN: SecretId }, base, value, login } = change;
  // A draft that has got the current login is moved like any other.
  const moveLogin = login?.Login ? {} : login;
  const move = (VersionStage, members) => secrets("UpdateSecretVersionStage", { SecretId, VersionStage, ...members });
  const makeCurrent = (id) => unless("InvalidParameter", move("AWSCURRENT", { MoveToVersionId: id, RemoveFromVersionId: base?.version, ...moveLogin }));
  // This no-op detects a missing permission before a draft exists.
  if (base && !(await makeCurrent(base.version))) return false;
  const draft = await secrets("PutSecretValue", { SecretId, VersionStages: [DRAFT_LABEL], ...valueMembers(value), ...login }).catch(async (error) => {
    // A rotation may have finished since, which is a conflict and not the person's mistake.
    if (!isLoginRefusal(error) || (await makeCurrent(base.version))) throw error;
  });
  if (!draft) return false;
  const { VersionId, VersionStages, LoginKept } = draft;
  try {
    // A secret's first version is current at once.
    if (!VersionStages.includes("AWSCURRENT") && !(await makeCurrent(VersionId))) return false;
  } finally {
    // A leftover label is harmless, and the next edit moves it.
    await move(DRAFT_LABEL, { RemoveFromVersionId: VersionId }).catch(() => {});
  }
  if (LoginKept) change.value = await readValue(change.secret);
  await noteStored(change, LoginKept ? change.value : value, LoginKept ? change.value.version : VersionId);
  return true;
}

async function store(change) {
  if (!change.secret && !change.protection?.targetExists && (await create(change))) return;
  for (let attempt = 0; attempt < SAVE_ATTEMPTS; attempt++) {
    change.secret = await secrets("DescribeSecret", { SecretId: change.secret?.ARN ?? change.name });
    const current = await unless("ResourceNotFound", readValue(change.secret));
    if (current?.version !== change.base?.version) rebase(change, current);
    // The value is already stored, for example by an earlier attempt whose answer was lost.
    if (!change.edits.size) return;
    refuseCopyOverRotation(change);
    if (change.conflicts.size) throw new Error("The stored value is not the one that you started from. Reveal shows it as “Before”.");
    if (pendingVersion(change.secret) && !change.secret.HasOwnedLogin) throw new Error("A rotation has not finished. Save when it has, or cancel it on the secret's Rotation tab.");
    await requireProtection(change, true);
    if (await replace(change)) return;
  }
  throw new Error("The value keeps changing. Save again.");
}

/** Saves one change and removes it from `changes`. After a failure it stays there, with its `error`. */
export async function save(changes, change) {
  change.error = await store(change).catch((error) => error);
  await update(changes, change);
}
