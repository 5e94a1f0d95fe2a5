// Chooses the folders that are shown as columns, and suggests them from their names.

import { conclave } from "../api/services.js";
import { requestable } from "../requests/names.js";
import { button, openDialog } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { asFolder } from "../ui/folders.js";
import { field, form, input, submitButton, suggestions } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";

const FOLDERS_MAX = 5;
const SEARCH_CALLS_MAX = 40;
const SEARCH_DEPTH = 3;
const EXAMPLES = ["dev/shop/", "staging/shop/", "prod/shop/"];
const ORDINALS = ["First", "Second", "Third", "Fourth", "Fifth"];
/** Usual names of environments, in the order of promotion. */
const STAGES = [
  "local", "dev|develop|development", "sandbox|preview", "ci|test|testing", "int|integration|qa",
  "uat|stg|stage|staging", "preprod", "prd|prod|production|live",
];
const STAGE_PATTERNS = STAGES.map((names) => new RegExp(`(?<![a-z\\d])(${names})\\d*([-_](eu|us|ap|uk)([-_][a-z]+)?([-_]?\\d)?)?(?![a-z\\d])`, "i"));

/** Finds the first environment in a folder's name. Its `pattern` is the name with a star for the environment. */
function stageOf(folder) {
  const matches = STAGE_PATTERNS.map((pattern, rank) => ({ rank, match: pattern.exec(folder) })).filter(({ match }) => match);
  const [first] = matches.sort((one, other) => one.match.index - other.match.index);
  return first && { folder, rank: first.rank, index: first.match.index, pattern: folder.replace(STAGE_PATTERNS[first.rank], "*") };
}

/** Lists folders breadth first, from the folder that holds the environments of `near`, with a bounded number of calls. */
async function findFolders(near) {
  const root = near.slice(0, stageOf(near)?.index).replace(/[^/]*$/, "");
  const found = root ? [root] : [];
  let [waiting, callsLeft] = [[{ Prefix: root, depth: 1 }], SEARCH_CALLS_MAX];

  async function list({ Prefix, depth, NextToken }) {
    const page = await conclave("SearchSecrets", { Prefix, Folders: true, NextToken });
    const names = page.Folders.map((folder) => folder.Name);
    found.push(...names);
    const deeper = depth < SEARCH_DEPTH ? names.map((name) => ({ Prefix: name, depth: depth + 1 })) : [];
    return page.NextToken ? [{ Prefix, depth, NextToken: page.NextToken }, ...deeper] : deeper;
  }

  while (waiting.length && callsLeft > 0) {
    const batch = waiting.sort((one, other) => Boolean(stageOf(other.Prefix)) - Boolean(stageOf(one.Prefix))).slice(0, callsLeft);
    callsLeft -= batch.length;
    waiting = (await Promise.all(batch.map(list))).flat();
  }
  return found;
}

/** Returns the folders of the patterns and the first names that the caller can request. A search does not find them. */
async function requestableFolders() {
  const { Names, Patterns } = await requestable({});
  const starts = [...Names, ...Patterns].map((name) => name.replace(/[*?].*/, ""));
  return starts.flatMap((start) => [...start.matchAll(/\//g)].map(({ index }) => start.slice(0, index + 1)));
}

/** Returns the `known` folders, and the `sets` of folders whose names differ only in the environment. */
export async function suggestFolders(near = "") {
  const found = await Promise.all([findFolders(near), requestableFolders()].map((search) => search.catch(() => [])));
  const known = [...new Set(found.flat())];
  const groups = [...Map.groupBy(known.map(stageOf).filter(Boolean), (stage) => stage.pattern)].sort(([one], [other]) => (one < other ? -1 : 1));
  const inOrder = (stages) => stages.sort((one, other) => one.rank - other.rank).map((stage) => stage.folder);
  return { known, sets: groups.map(([, stages]) => inOrder(stages).slice(-FOLDERS_MAX)).filter((set) => set.length > 1) };
}

/** Returns the folders with trailing slashes, or throws if they cannot be shown. */
export function checkedFolders(texts) {
  const folders = texts.map((text) => asFolder(text.trim())).filter(Boolean);
  if (!folders.every((folder) => /^[\w/+=.@!-]{1,511}$/.test(folder))) throw new Error("A folder's name has only letters, digits and / _ + = . @ ! -");
  if (new Set(folders).size < folders.length) throw new Error("Enter each folder only once.");
  if (!folders.length || folders.length > FOLDERS_MAX) throw new Error(`Enter 1 to ${FOLDERS_MAX} folders.`);
  return folders;
}

/** Splits the folders into their common `head` and `tail`, and the `labels` between them: dev/shop/ becomes "dev". */
export function splitFolders(folders) {
  const paths = folders.map((folder) => folder.match(/[^/]*\//g));
  const isCommon = (index) => paths.every((path) => path.length > 1 && path.at(index) === paths[0].at(index));
  let [head, tail] = ["", ""];
  while (paths.length > 1 && isCommon(0)) head += paths.map((path) => path.shift())[0];
  while (paths.length > 1 && isCommon(-1)) tail = paths.map((path) => path.pop())[0] + tail;
  return { head, tail, labels: paths.map((path) => path.join("").slice(0, -1) || "/") };
}

export function setTitle(folders) {
  const { head, tail, labels } = splitFolders(folders);
  return head || tail ? `${(head + tail).slice(0, -1)}: ${labels.join(", ")}` : labels.join(", ");
}

/** Opens a dialog that passes the entered folders to `choose`. `known` is a promise of folders to suggest. */
export function chooseFolders(folders, known, choose) {
  const boxes = ORDINALS.map((_, index) => input({ value: folders[index], maxlength: 511, placeholder: !folders.length && EXAMPLES[index] }));
  const fields = boxes.map((box, index) => [field(`${ORDINALS[index]} folder`, box), suggestions(box, known)]);
  const about = quiet("Each folder is a column. Put them in the order in which you promote changes. A folder may be new.");
  openDialog("Choose folders", (close) => {
    async function submit() {
      await choose(checkedFolders(boxes.map((box) => box.value)));
      close();
    }
    return h("div", { role: "search", "aria-label": "Folders" }, form([about, fields], [submitButton("Show"), button("Cancel", close)], submit));
  });
}
