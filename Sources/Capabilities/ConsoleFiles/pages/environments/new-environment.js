// The dialog that adds an environment to an application's page as a column. It stores nothing: an environment exists
// once it has a secret.

import { button, openDialog } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { field, form, input, select, submitButton, typeInto } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";
import { creationRefusal, grantsText, mayCreate, WHOM_TO_ASK, writablePatterns } from "./creation-rights.js";
import { FOLDERS_MAX } from "./discovery.js";
import { checkedFolders } from "./folders.js";
import { checkedFolder, environmentNames, folderOf, rankOf } from "./naming.js";
import { stageOf } from "./stages.js";

/**
 * @typedef {{ folder: string, pattern: string, label: string }} Environment
 * @typedef {{ folders: string[], labels: string[], columns: { layout: string | false }[] }} Board
 */

/**
 * Returns the pattern that all the folders have, if they are environments of one application.
 * @param {string[]} folders
 */
export function commonPattern(folders) {
  const [pattern, ...others] = folders.map((folder) => stageOf(folder)?.pattern);
  return others.every((other) => other === pattern) ? pattern : undefined;
}

/**
 * Inserts a folder after the last one that is not later in the order of promotion. The others keep their order.
 * @param {string[]} folders
 * @param {string} folder
 */
const inPromotionOrder = (folders, folder) =>
  folders.toSpliced(folders.findLastIndex((each) => rankOf(each) <= rankOf(folder)) + 1, 0, folder);

/**
 * @param {Board} board
 * @param {Environment[]} known the environments of all applications
 * @param {(folders: string[], added: string) => Promise<void>} show
 */
export async function newEnvironment(board, known, show) {
  const pattern = commonPattern(board.folders);
  const existing = [...board.folders, ...known.filter((each) => each.pattern === pattern).map(({ folder }) => folder)];
  const isOneSecret = board.columns.find(({ layout }) => layout)?.layout === "secret";
  const mayStart = (/** @type {string} */ folder) => mayCreate(isOneSecret ? folder.slice(0, -1) : `${folder}NAME`);
  const lacking = pattern
    ? environmentNames(known.map(({ label }) => label)).filter(
        (label) => !existing.some((folder) => rankOf(folder) === rankOf(label)),
      )
    : [];
  const [grants, areAllowed] = await Promise.all([
    writablePatterns(),
    Promise.all(lacking.map((label) => mayStart(folderOf(pattern ?? "", label)))),
  ]);
  const [offered, refused] = [true, false].map((isAllowed) =>
    lacking.filter((_, index) => areAllowed[index] === isAllowed),
  );

  const name = /** @type {HTMLInputElement} */ (input({ maxlength: pattern ? 64 : 511, oninput: drawFolder }));
  const [preview, refusal] = [h("span"), h("span")];
  const isFull = board.folders.length >= FOLDERS_MAX;
  const toHide = /** @type {HTMLSelectElement} */ (
    select(Object.fromEntries(board.folders.map((folder, column) => [folder, board.labels[column]])))
  );

  function drawFolder() {
    const folder = folderOf(pattern ?? "", name.value.trim() || "NAME");
    const typed = stageOf(name.value.trim());
    const spelled = refused.map((label) => (typed?.rank === rankOf(label) && typed.isSegment ? typed.label : label));
    fill(refusal, `You may not create ${spelled.join(" or ")}. `);
    fill(
      preview,
      isOneSecret
        ? `Its variables go into the JSON secret ${folder.slice(0, -1)}.`
        : `Its secrets go into the folder ${folder}.`,
    );
  }

  async function add() {
    const typed = name.value.trim();
    if (!pattern && !typed) throw new Error("The environment has no folder. Enter one, such as green/shop/.");
    const [asked] = checkedFolders([pattern ? checkedFolder(pattern, typed) : typed]);
    const folder = existing.find((each) => each.toLowerCase() === asked.toLowerCase()) ?? asked;
    if (board.folders.includes(folder)) throw new Error(`${folder} is on this page already. Enter another name.`);
    if (!existing.includes(folder) && !(await mayStart(folder))) throw creationRefusal(folder);
    const kept = board.folders.filter((each) => !isFull || each !== toHide.value);
    await show(pattern ? inPromotionOrder(kept, folder) : [...kept, folder], folder);
  }

  const suggestion = (/** @type {string} */ label) => button(label, () => typeInto(name, label));
  const unknown =
    "These folders are not named after usual environments, so the console does not list them as an application. Bookmark this page to find them again.";
  const content = [
    quiet(
      "Its column shows the other environments' variables as missing. Nothing is stored until you add values and save them.",
    ),
    pattern ? field("Name", name, preview) : field("Folder", name, unknown),
    offered.length > 0 &&
      h(".row", { role: "group", "aria-label": "Usual names" }, h("small", "Usual names:"), offered.map(suggestion)),
    refused.length > 0 &&
      quiet(refusal, grants.length > 0 && `${grantsText(grants)} `, `${WHOM_TO_ASK} any other folder.`),
    isFull &&
      field(
        "Column to hide",
        toHide,
        `The page has room for ${FOLDERS_MAX} columns. A hidden one keeps its secrets and its staged changes.`,
      ),
  ];
  drawFolder();
  openDialog("New environment", (/** @type {() => void} */ close) =>
    form(content, [submitButton("Add environment", "", undefined), button("Cancel", close)], () => add().then(close)),
  );
}
