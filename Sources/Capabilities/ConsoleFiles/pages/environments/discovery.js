// Finds applications and their environments from the names of folders and secrets. It reads no value.

import { conclave } from "../api/services.js";
import { requestable } from "../requests/names.js";
import { FOLDERS_MAX } from "./folders.js";
import { isApplicationSecret, stageOf } from "./stages.js";

const SEARCH_CALLS_MAX = 40;
const SEARCH_DEPTH = 3;

const parentOf = (name) => name.replace(/[^/]*$/, "");
const isInsideEnvironment = (folder) => (stageOf(folder)?.root ?? folder) !== folder;
const byRank = (one, other) => one.rank - other.rank;
const columnsOf = (stages) => stages.slice(-FOLDERS_MAX).map(({ folder }) => folder);

/** Lists folders and secrets below `root`, breadth first and down to applications, with a bounded number of calls. */
async function listNames(root) {
  const found = { folders: [], secrets: [], isComplete: true };
  let [waiting, callsLeft] = [[{ Prefix: root, depth: 1 }], SEARCH_CALLS_MAX];

  async function list({ Prefix, depth, NextToken }) {
    const page = await conclave("SearchSecrets", { Prefix, Folders: true, Counts: true, NextToken });
    found.folders.push(...page.Folders);
    found.secrets.push(...page.SecretList);
    const deeper = page.Folders.filter(({ Name }) => depth < SEARCH_DEPTH && !isInsideEnvironment(Name));
    const next = deeper.map(({ Name }) => ({ Prefix: Name, depth: depth + 1 }));
    return page.NextToken ? [{ Prefix, depth, NextToken: page.NextToken }, ...next] : next;
  }

  while (waiting.length) {
    const batch = waiting.sort((one, other) => Boolean(stageOf(other.Prefix)) - Boolean(stageOf(one.Prefix))).slice(0, callsLeft);
    found.isComplete &&= batch.length === waiting.length;
    callsLeft -= batch.length;
    waiting = (await Promise.all(batch.map(list))).flat();
  }
  return found;
}

/** Returns the `folders` and `secrets` of the patterns and the first names that the caller can request. */
async function requestableNames() {
  const { Names = [], Patterns = [] } = await requestable({}).catch(() => ({}));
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

const nameOf = (pattern) => pattern.replace(/\*[-_.]|[-_.]?\*/, "").split("/").filter(Boolean).join("/") || "Whole environments";

/** Returns the name of the application whose environments the folders are, if there is one. */
export function applicationName(folders) {
  const patterns = new Set(folders.map((folder) => stageOf(folder)?.pattern));
  const [pattern] = patterns;
  return patterns.size === 1 && pattern ? nameOf(pattern) : undefined;
}

/**
 * Returns the `applications` below `root`, the `known` folders, and whether the search `isComplete`. An application has
 * a `name`, its `environments` in the order of promotion, and the `folders` to show as columns.
 */
export async function findApplications(root = "") {
  const [listed, offered] = await Promise.all([listNames(root), requestableNames()]);
  const folders = [...offered.folders, ...listed.folders];
  const environments = environmentsIn(folders, [...offered.secrets, ...listed.secrets]).sort(byRank);
  const groups = [...Map.groupBy(environments, ({ pattern }) => pattern)];
  const groupsByName = Map.groupBy(groups, ([pattern]) => nameOf(pattern));
  const uniqueName = (pattern) => nameOf(pattern) + (groupsByName.get(nameOf(pattern)).length > 1 ? ` (${pattern})` : "");
  const applications = groups.map(([pattern, stages]) => ({ name: uniqueName(pattern), environments: stages, folders: columnsOf(stages) }));
  applications.sort((one, other) => one.name.localeCompare(other.name));
  return { applications, known: [...new Set(folders.map(({ Name }) => Name))], isComplete: listed.isComplete };
}

/** Returns the columns for a folder: the same folder in each environment, or else the first application inside it. */
export async function foldersNear(folder) {
  const stage = stageOf(folder);
  const { applications, known } = await findApplications(stage ? parentOf(stage.root.slice(0, -1)) : folder);
  const application = applications.find(({ folders }) => folders.includes(folder) || folders.every((each) => !stage && each.startsWith(folder)));
  if (application || !stage) return application?.folders ?? [folder];
  const { pattern } = stageOf(stage.root);
  const roots = [...new Set([...known, stage.root])].map(stageOf).filter((each) => each?.pattern === pattern);
  return columnsOf(roots.sort(byRank)).map((root) => root + folder.slice(stage.root.length));
}
