// Finds applications and their environments from the names of folders and secrets. It reads no value.

import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { load } from "../frame.js";
import { isApplicationSecret, stageOf } from "./stages.js";

export const FOLDERS_MAX = 5;
const SEARCH_CALLS_MAX = 40;
const SEARCH_DEPTH = 3;
/** A page of 100 names with this many environments of applications is enough to show the first applications. */
const ENOUGH_ENVIRONMENTS = 50;

const parentOf = (name) => name.replace(/[^/]*$/, "");
const isInsideEnvironment = (folder) => (stageOf(folder)?.root ?? folder) !== folder;
const byRank = (one, other) => one.rank - other.rank;
const columnsOf = (stages) => stages.slice(-FOLDERS_MAX).map(({ folder }) => folder);

/** Returns the pattern of an environment below the top level, such as shop/dev/. */
function nestedPattern(folder) {
  const stage = stageOf(folder);
  return stage?.isSegment && stage.pattern !== "*/" ? stage.pattern : undefined;
}

const nameOf = (pattern) => pattern.replace(/\*[-_.]|[-_.]?\*/, "").split("/").filter(Boolean).join("/") || "Whole environments";

/** Returns the name of the last application on a page that has enough of them, or else undefined. */
function lastOfEnough({ Folders, SecretList }, prefix) {
  const singleSecrets = SecretList.filter(({ Name }) => isApplicationSecret(prefix, Name.slice(prefix.length)));
  const stages = [...Folders.map(({ Name }) => Name), ...singleSecrets.map(({ Name }) => `${Name}/`)].sort().flatMap((name) => stageOf(name) ?? []);
  return stages.length >= ENOUGH_ENVIRONMENTS ? nameOf(stages.at(-1).pattern) : undefined;
}

/**
 * Lists folders and secrets below `root`, down to applications, with at most `callsLeft` calls. Unless it `findsAll`, a
 * listing ends once it has enough applications, and `cutAt` is the first name at which one has.
 *
 * A nested environment is an application (shop/dev/) or holds applications (acme/dev/). One listing for each pattern
 * tells which, and only the second kind needs more. A pattern without a listing counts as an application.
 */
async function listNames(root, callsLeft, findsAll, Text) {
  const [folders, secrets, hasVariables, cuts] = [[], [], new Map(), []];
  let waiting = [{ Prefix: root, depth: 1 }];
  const isRequired = ({ pattern }) => !pattern || hasVariables.has(pattern);

  async function list(search) {
    const { Prefix, depth, pattern, NextToken } = search;
    const page = await conclave("SearchSecrets", { Prefix, Text, Folders: true, Counts: true, NextToken });
    folders.push(...page.Folders);
    secrets.push(...page.SecretList);
    if (pattern) hasVariables.set(pattern, hasVariables.get(pattern) || page.SecretList.length > 0);
    const deeper = page.Folders.filter(({ Name }) => depth < SEARCH_DEPTH && !isInsideEnvironment(Name));
    const next = deeper.map(({ Name, SecretCount }) => ({ Prefix: Name, depth: depth + 1, pattern: nestedPattern(Name), size: SecretCount }));
    const cut = page.NextToken && !findsAll && lastOfEnough(page, Prefix);
    if (cut) cuts.push(`${cut}/`);
    return page.NextToken && !cut ? [{ ...search, NextToken: page.NextToken }, ...next] : next;
  }

  while (waiting.length && callsLeft) {
    // The largest environments are the most likely to hold applications.
    const optional = waiting.filter((each) => !isRequired(each)).sort((one, other) => other.size - one.size);
    const samples = [...Map.groupBy(optional, ({ pattern }) => pattern).values()].map(([largest]) => largest);
    const environments = [...waiting.filter((each) => isRequired(each) && stageOf(each.Prefix)), ...samples];
    const batch = (environments.length ? environments : waiting).slice(0, callsLeft);
    callsLeft -= batch.length;
    const next = (await Promise.all(batch.map(list))).flat();
    waiting = [...waiting.filter((each) => !batch.includes(each)), ...next].filter(({ pattern }) => !hasVariables.get(pattern));
  }
  return { folders, secrets, isComplete: !waiting.some(isRequired), cutAt: cuts.sort()[0] };
}

/** Returns the `folders` and `secrets` of the patterns and the first names that the caller can request. */
async function requestableNames() {
  // Only people can request access, so other callers need not load the module.
  const offers = session.isPerson && load("requests/names.js").then(({ requestable }) => requestable({})).catch(() => ({}));
  const { Names = [], Patterns = [] } = (await offers) || {};
  const names = [...Names, ...Patterns];
  const folders = names.map((name) => name.replace(/[*?].*/, "")).flatMap((start) => [...start.matchAll(/\//g)].map(({ index }) => start.slice(0, index + 1)));
  const entry = (Name) => ({ Name, isOnRequest: true });
  return { folders: folders.map(entry), secrets: names.filter((name) => !/[*?]/.test(name)).map(entry) };
}

/** Returns each environment of each application: its stage, with the folder's or secret's `entry` in the listing. */
function environmentsIn(folders, secrets) {
  const [singleSecrets, rootsWithVariables] = [[], new Set()];
  for (const entry of secrets) {
    const [parent, stage] = [parentOf(entry.Name), stageOf(`${entry.Name}/`)];
    const isNamedAfterStage = parent && stage?.isSegment && stage.root === stage.folder;
    if (isNamedAfterStage || isApplicationSecret(parent, entry.Name.slice(parent.length))) singleSecrets.push({ ...stage, entry });
    else rootsWithVariables.add(stageOf(parent)?.pattern);
  }
  const stages = folders.map((entry) => ({ ...stageOf(entry.Name), entry })).filter(({ root }) => root);
  const rootPattern = ({ root }) => stageOf(root).pattern;
  const rootsWithFolders = new Set(folders.map(({ Name }) => stageOf(parentOf(Name.slice(0, -1)))?.pattern));
  // shop/dev/ is an application, while acme/dev/ holds applications if it has only folders.
  const holdsApplications = (pattern) => pattern === "*/" || (rootsWithFolders.has(pattern) && !rootsWithVariables.has(pattern));
  const isApplication = (stage) =>
    stage.folder === stage.root
      ? rootsWithVariables.has(stage.pattern) || !holdsApplications(stage.pattern)
      : parentOf(stage.folder.slice(0, -1)) === stage.root && holdsApplications(rootPattern(stage));
  // Of several entries for one folder the last counts, which is one that the caller can see.
  const all = [...singleSecrets, ...stages.filter(isApplication)].sort((one, other) => !one.entry.isOnRequest - !other.entry.isOnRequest);
  return [...new Map(all.map((each) => [each.folder, each])).values()];
}

/** Returns the name of the application whose environments the folders are, if there is one. */
export function applicationName(folders) {
  const patterns = new Set(folders.map((folder) => stageOf(folder)?.pattern));
  const [pattern] = patterns;
  return patterns.size === 1 && pattern ? nameOf(pattern) : undefined;
}

/**
 * Returns the `applications` below `root`, the `known` folders, and whether the search `isComplete`. An application has
 * a `name`, its `environments` in the order of promotion, and the `folders` to show as columns.
 *
 * Of very many applications it returns the first by name, and `hasMore`, unless it `findsAll`. `text` limits the search
 * to the names that contain it.
 */
export async function findApplications({ root = "", callsMax = SEARCH_CALLS_MAX, findsAll, text } = {}) {
  const [listed, offered] = await Promise.all([listNames(root, callsMax, findsAll, text), requestableNames()]);
  const folders = [...offered.folders, ...listed.folders];
  const environments = environmentsIn(folders, [...offered.secrets, ...listed.secrets]).sort(byRank);
  // From the cut on, only some of an application's environments are listed.
  const groups = [...Map.groupBy(environments, ({ pattern }) => pattern)].filter(([pattern]) => !listed.cutAt || `${nameOf(pattern)}/` < listed.cutAt);
  const groupsByName = Map.groupBy(groups, ([pattern]) => nameOf(pattern));
  const uniqueName = (pattern) => nameOf(pattern) + (groupsByName.get(nameOf(pattern)).length > 1 ? ` (${pattern})` : "");
  const applications = groups.map(([pattern, stages]) => ({ name: uniqueName(pattern), environments: stages, folders: columnsOf(stages) }));
  applications.sort((one, other) => one.name.localeCompare(other.name));
  return { applications, known: [...new Set(folders.map(({ Name }) => Name))], isComplete: listed.isComplete, hasMore: Boolean(listed.cutAt) };
}

/** Searches for the application that has this folder as an environment. Other applications cost no calls. */
export async function applicationOf(folder) {
  const stage = stageOf(folder);
  if (!stage) return undefined;
  const text = stage.pattern === "*/" ? undefined : nameOf(stage.pattern).split("/").at(-1);
  const { applications } = await findApplications({ root: parentOf(stage.root.slice(0, -1)), findsAll: Boolean(text), text });
  return applications.find(({ environments }) => environments[0].pattern === stage.pattern);
}

/** Returns the columns for a folder: the same folder in each environment, or else the first application inside it. */
export async function foldersNear(folder) {
  const own = await applicationOf(folder);
  if (own?.folders.includes(folder)) return own.folders;
  const stage = stageOf(folder);
  const { applications, known } = await findApplications({ root: stage ? parentOf(stage.root.slice(0, -1)) : folder });
  const application = applications.find(({ folders }) => folders.includes(folder) || folders.every((each) => !stage && each.startsWith(folder)));
  if (application || !stage) return application?.folders ?? [folder];
  const { pattern } = stageOf(stage.root);
  const roots = [...new Set([...known, stage.root])].map(stageOf).filter((each) => each?.pattern === pattern);
  return columnsOf(roots.sort(byRank)).map((root) => root + folder.slice(stage.root.length));
}
