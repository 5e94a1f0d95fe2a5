// Stages copies of values from one environment to others. `board` is the page's state; board.js describes it.

import { hasOpaqueRotation } from "../secrets/owned-login.js";
import { say } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { checkbox, checkField, field, select } from "../ui/forms.js";
import { originOf, stage } from "./changes.js";
import { checkReading, checkRights, hasValue, isAbsent } from "./comparison.js";
import { beginChange, cellName, readParts, reportSkipped, stagingDialog } from "./editing.js";
import { copiedFrom } from "./protection.js";
import { isProduction, leavesProduction, mayEnterProduction } from "./stages.js";
import { partsOf, WHOLE } from "./values.js";

/** Whether a staged part came from production, so that a copy of the copy gets the warning too. */
function isFromProduction(change, key) {
  const keys = !change ? [] : key === WHOLE ? [...change.edits.keys()] : [key];
  return keys.some((each) => originOf(change, each)?.leftProduction);
}

/** Stages copies of the parts `keys` of an entry from one column to another. With `onlyMissing`, it replaces nothing. */
async function copyParts(board, entry, keys, from, to, onlyMissing) {
  const [source, target] = [entry.slots[from], entry.slots[to]];
  const change = await beginChange(board, target);
  const existing = partsOf(change.value, keys);
  const wanted = keys.filter((key) => !onlyMissing || !existing.get(key));
  if (!wanted.length) return;
  const leftProduction = !target.isProduction && (source.isProduction || wanted.some((key) => isFromProduction(board.changes.get(source.name), key)));
  const sources = [...(source.secret ? [source.secret.ARN] : []), ...copiedFrom(board.changes.get(source.name), wanted)];
  await stage(board.changes, change, await readParts(board, source, wanted), { label: board.folders[from], secret: source.secret, sources, leftProduction });
}

/** Returns the columns to which the caller can copy the value of column `from`. */
function targetsOf({ cells }, from) {
  // Beside a login that the cluster guards, other members may be replaced.
  const rotates = ({ key, slot }) => (key === WHOLE ? slot.secret?.RotationEnabled : hasOpaqueRotation(slot.secret));
  const isReplaceable = (cell) => hasValue(cell) && !rotates(cell) && !(cell.digest && cell.digest === cells[from].digest);
  const accepts = (cell) => !cell.slot.whyReadOnly && (isAbsent(cell) || isReplaceable(cell));
  return hasValue(cells[from]) ? [...cells.keys()].filter((to) => to !== from && accepts(cells[to])) : [];
}

/** Returns the columns whose value the caller can copy to another. */
export const sourcesOf = (row) => [...row.cells.keys()].filter((from) => targetsOf(row, from).length > 0);

/** Whether a cell's value, or one of its members, is a credential. A value that was not read may be one. */
export const mayBeCredential = (row, column) => [row, ...(row.members ?? [])].some(({ cells }) => cells[column].isCredential || cells[column].state === "unread");

/** Warns about a credential that is copied from the folder `from` to the folders `targets`. */
export function sharingNotice(from, targets) {
  if (targets.some(isProduction)) return notice("warn", "Production may share a credential.", h("p", `Everybody who can read ${from} would know it. A new value is safer.`));
  return notice("warn", "These folders may share a credential.", h("p", "The console cannot tell whether one of them is production. A new value is safer."));
}

/** Opens the dialog that copies one row's value. No target is chosen in advance. */
export function copyTo(board, row, name) {
  const sources = sourcesOf(row);
  const gap = row.cells.findIndex(isAbsent);
  const options = Object.fromEntries(sources.map((column) => [column, board.labels[column]]));
  const source = select(options, { value: sources.findLast((column) => column < gap) ?? sources[0], onchange: drawTargets });
  const [targets, warning] = [h("fieldset.stack.copy-targets", { onchange: drawWarning }), h("div", { role: "alert" })];
  const chosen = () => [...targets.querySelectorAll(":checked")].map((box) => Number(box.value));

  function drawTargets() {
    const choice = (to) => {
      const effect = `${isAbsent(row.cells[to]) ? "Adds" : "Overwrites"} ${cellName(row.cells[to])}`;
      const box = checkbox({ value: to, "aria-label": board.labels[to], "aria-description": effect });
      return checkField(h("span", board.labels[to], h("small", effect)), box);
    };
    fill(targets, h("legend", "To"), targetsOf(row, Number(source.value)).map(choice));
    drawWarning();
  }

  function drawWarning() {
    const outside = chosen().map((to) => board.folders[to]).filter((folder) => leavesProduction(board.folders[source.value], folder));
    const leaving = outside.length > 0 && notice("warn", "This value would leave production.", h("p", `Everybody who can read ${outside.join(" or ")} could read it.`));
    const sharing = chosen().map((to) => board.folders[to]).filter((folder) => mayEnterProduction(board.folders[source.value], folder));
    fill(warning, leaving, sharing.length > 0 && mayBeCredential(row, source.value) && sharingNotice(board.folders[source.value], sharing));
  }

  async function submit() {
    const columns = chosen();
    if (!columns.length) throw new Error("Choose where to copy the value.");
    try {
      for (const to of columns) await copyParts(board, row.entry, [row.key], Number(source.value), to);
    } catch (error) {
      // Copies to earlier targets are staged, so the page must show them.
      await board.afterStaging();
      throw error;
    }
    const changes = columns.map((to) => board.changes.get(row.cells[to].slot.name));
    const isStaged = changes.some((change) => change && (row.key === WHOLE || change.edits.has(row.key)));
    return () => say(isStaged ? `Staged the value from ${board.labels[source.value]}.` : "The values are already equal.");
  }

  drawTargets();
  stagingDialog(board, `Copy ${name}`, [field("From", source), targets, warning], submit);
}

/** Fills the cells of `rows` in column `to`, reading each secret once. */
export async function fillMissing(board, rows, from, to) {
  const groups = Map.groupBy(rows, (row) => row.entry);
  const work = (entry) => copyParts(board, entry, groups.get(entry).map((row) => row.key), from, to, true);
  // Checks made together share requests, and their answers are cached.
  await Promise.all([...groups.keys()].flatMap(({ slots }) => [checkReading(slots[from]), checkRights(slots[to])]));
  const errors = await board.inBulk("Staged", [...groups.keys()], work);
  await board.afterStaging();
  reportSkipped(errors, (entry) => entry.slots[to].name, "Some values were not filled");
}
