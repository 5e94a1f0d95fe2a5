// Chooses and names the folders that are shown as columns.

import { button, openDialog } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { asFolder } from "../ui/folders.js";
import { field, form, input, submitButton, suggestions } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";
import { FOLDERS_MAX } from "./discovery.js";

const EXAMPLES = ["dev/shop/", "staging/shop/", "prod/shop/"];
const ORDINALS = ["First", "Second", "Third", "Fourth", "Fifth"];

/** Returns the folders with trailing slashes, or throws if they cannot be shown. */
export function checkedFolders(texts) {
  const folders = texts.map((text) => asFolder(text.trim().replace(/\/\*$/, "/"))).filter(Boolean);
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
