// Renders one page of rows as a table, with a column for each folder.

import { load } from "../frame.js";
import { isReplica, rotationBadge } from "../secrets/badges.js";
import { marked } from "../secrets/list-rows.js";
import { valueText } from "../secrets/list-value.js";
import { needs } from "../secrets/needs.js";
import { button, copy, say } from "../ui/actions.js";
import { breakable, fill, h } from "../ui/dom.js";
import { icon, iconButton } from "../ui/icons.js";
import { address, badge, count, link } from "../ui/layout.js";
import { hiddenValue, revealer } from "../ui/reveal.js";
import { environmentLabel } from "./applications.js";
import { unstage } from "./changes.js";
import { hasValue, isAbsent } from "./comparison.js";
import { copyTo, sourcesOf } from "./copying.js";
import { cellName, editCell, messageOf, readCell } from "./editing.js";
import { fillButton } from "./gaps.js";
import { isLocked, lockNotice, requestControl } from "./locks.js";
import { WHOLE } from "./values.js";

const MASK_LENGTH = 8;

const rowName = ({ entry, key }) => (key === WHOLE ? entry.name : `${entry.name}#${key}`);
/** The cells of a row whose secrets have a page that the caller may open. */
const linkedCells = (row) => (row.key === WHOLE ? row.cells.filter(({ slot }) => slot.secret) : []);
/** Links to a secret's page, which shows no value until asked. */
const secretLink = (selector, { slot }, attributes, content) => h(selector, { href: address("secrets", slot.name), title: `Open ${slot.name}`, ...attributes }, content);
/** A locked cell has no visible text, since the column's head says it. */
const locked = (text, reason) => h("span.locked", { title: reason }, icon("lock"), h("span.unseen", `${text}. ${reason}`));

/** Maps each state without a value to its content. */
const LABELS = {
  missing: ({ isStaged }) => (isStaged ? h("span.quiet", "Removed") : h("span.absent.bad", "Missing")),
  empty: () => h("span.absent.bad", "No value"),
  deleted: ({ slot }) => h("span.absent.bad", link("Deleted", "secrets", slot.name)),
  hidden: () => locked("May not see", "You need the right secretsmanager:DescribeSecret for this name."),
  denied: ({ slot }) => locked("May not read", `You need the right ${slot.deniedRight}.`),
  failed: ({ slot }) => h("div", badge("Could not be read", "warn"), h("small", messageOf(slot.error))),
  plain: () => h("span.quiet", "Not JSON"),
  inFolder: () => h("span.quiet", "Uses separate secrets"),
  inSecret: () => h("span.quiet", "Uses one JSON secret"),
};

/** The arrow keys move the focus along a row, and to the same button in the row above or below. */
function moveFocus(event) {
  const cell = event.target.closest("tbody :is(td, th)");
  const step = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 }[event.key];
  if (!cell || !step || !event.target.matches("button") || event.altKey || event.metaKey) return;
  event.preventDefault();
  const buttonsIn = (element) => [...element.querySelectorAll("button")];
  const along = buttonsIn(cell.parentNode);
  if (event.key === "ArrowLeft" || event.key === "ArrowRight") return along[along.indexOf(event.target) + step]?.focus();
  const { rows } = cell.closest("tbody");
  for (let index = cell.parentNode.sectionRowIndex + step; rows[index]; index += step) {
    const buttons = buttonsIn(rows[index].cells[cell.cellIndex]);
    if (buttons.length) return (buttons.find((each) => each.title === event.target.title) ?? buttons[0]).focus();
  }
}

/** Returns the table's container as `element`, and `show`, which draws rows into it. */
export function newGrid(board) {
  const element = h(".environment-grid", { onkeydown: moveFocus });
  /** The revealers on display, by cell name. They are reused, so that a revealed value survives a redraw. */
  let [revealers, previous] = [new Map(), new Map()];
  /** The row, column and name of the control that last had the focus, which a dialog may have taken since. */
  let lastFocus;
  /** For each column, whether all its cells on display are locked. */
  let closedColumns = [];
  element.addEventListener("focusin", ({ target }) => {
    lastFocus = { row: target.closest("tr")?.dataset.name, column: target.closest("td, th")?.cellIndex, label: target.ariaLabel };
  });

  const hasSeveralColumns = () => board.folders.length > 1;

  /** Reads a cell and redraws, since the read may have found members, a difference or a refusal. */
  async function read(cell) {
    try {
      return await readCell(board, cell);
    } catch (error) {
      say(messageOf(error));
      throw error;
    } finally {
      await board.draw();
    }
  }

  function revealerOf(cell) {
    const of = cellName(cell);
    const kept = previous.get(of);
    previous.delete(of);
    const build = async () => valueText(await read(cell));
    return revealers.set(of, kept ?? revealer("Reveal", hiddenValue(MASK_LENGTH), build, { of, isCompact: true })).get(of);
  }

  function letter(row, cell) {
    if (!cell.digest || row.cells.filter((other) => other.digest).length < 2) return undefined;
    const equals = board.labels.filter((_, index) => row.cells[index] !== cell && row.cells[index].digest === cell.digest);
    const meaning = equals.length ? `Equal to ${equals.join(", ")}` : "Differs from the other values that were read";
    const index = row.digests.indexOf(cell.digest);
    return h(`span.letter.${cell.isShared ? "warn" : ""}`, { role: "img", "aria-label": meaning, title: meaning }, "ABCDE"[index]);
  }

  function changeButtons(row, column) {
    const cell = row.cells[column];
    if (cell.slot.whyReadOnly || !(hasValue(cell) || isAbsent(cell))) return [];
    const of = cellName(cell);
    const undo = () => unstage(board.changes, cell.slot.name, [cell.key]).then(board.afterStaging);
    return [
      iconButton(hasValue(cell) ? "edit" : "add", hasValue(cell) ? "Edit" : "Add", () => editCell(board, row, column), { of }),
      cell.isStaged && iconButton("undo", "Undo", undo, { of }),
    ];
  }

  function marks({ slot: { secret }, key, isStaged }) {
    const isWhole = key === WHOLE && secret && !secret.DeletedDate;
    if (isStaged) return badge("Staged", "staged");
    if (isWhole && isReplica(secret)) return badge("Replica");
    return isWhole && rotationBadge(secret);
  }

  function rotationButton(row, cell) {
    const { secret } = cell.slot;
    if (cell.key !== WHOLE || !hasValue(cell) || !secret || isReplica(secret) || !(secret.RotationEnabled || row.isLogin)) return undefined;
    const open = async () => (await load("rotation/setup.js")).openSetup(secret.ARN);
    return iconButton("rotates", "Rotate", open, { of: cellName(cell), needs: needs(secret, "RotateSecret") });
  }

  function valueCell(row, column) {
    const cell = row.cells[column];
    const shown = hasValue(cell) && revealerOf(cell);
    const copier = shown && iconButton("copy", "Copy", () => copy(read(cell).then((part) => part.text)), { of: cellName(cell) });
    const content = shown ? [letter(row, cell), shown.place] : LABELS[cell.state](cell);
    // The row's name links to only one secret.
    const linked = linkedCells(row);
    const opener = linked.length > 1 && linked.includes(cell) && secretLink("a.icon-button", cell, { "aria-label": `Open ${cell.slot.name}` }, icon("open"));
    const buttons = h(".icon-buttons", opener, rotationButton(row, cell), shown && shown.toggle, copier, changeButtons(row, column), requestControl(board, cell));
    const classes = [cell.isStaged && "staged", cell.slot.isProduction && "in-production", closedColumns[column] && "closed"].filter(Boolean);
    return h(["td", ...classes].join("."), { "data-label": board.labels[column] }, h(".cell", h(".cell-value", content, marks(cell)), buttons));
  }

  function verdict(row) {
    if (row.isUnread) return button("Compare", () => board.compare([row.entry]), { tone: "plain", of: rowName(row), title: "Counts as reading these values" });
    if (row.isShared) return badge("Shared credential", "warn");
    if (row.isMissing) return badge("Missing", "bad");
    return h("small", row.isDifferent ? "≠ Different" : row.isEqual ? "= Equal" : row.isUnknown && "Unknown");
  }

  function copyButton(row) {
    return sourcesOf(row).length > 0 && button("Copy to…", () => copyTo(board, row, rowName(row)), { tone: "plain.copy-to", of: rowName(row) });
  }

  function revealRow(row) {
    const all = row.cells.filter(hasValue).map((cell) => revealers.get(cellName(cell)));
    const hidden = all.filter((each) => !each.isShown());
    for (const { toggle } of hidden.length ? hidden : all) toggle.click();
  }

  function tableRow(row, text) {
    const name = row.key === WHOLE ? row.entry.name || "(the folder's own name)" : row.key;
    const [first] = linkedCells(row);
    const label = first ? secretLink("a", first, {}, marked(name, text)) : h("span", row.key !== WHOLE && h("span.unseen", `${row.entry.name} `), marked(name, text));
    const all = hasSeveralColumns() && row.cells.some(hasValue) && iconButton("reveal", "Reveal or hide the row", () => revealRow(row), { of: rowName(row) });
    const title = h(".cell-value", label, row.members?.length > 0 && h("small", row.isLogin ? "login" : count(row.members.length, "member")));
    return h(
      `tr.${row.key !== WHOLE ? "member" : row.members.length && !row.isLogin ? "object" : ""}`,
      { "data-name": rowName(row), onclick: () => board.pin(row.entry) },
      h("th", { scope: "row" }, h(".cell", title, h(".icon-buttons", all))),
      row.cells.map((_, column) => valueCell(row, column)),
      hasSeveralColumns() && h("td.verdict", h(".row", verdict(row), copyButton(row))),
    );
  }

  /** `matching` has the rows of all pages, so that a column is filled as a whole. */
  function columnHead(column, matching) {
    const folder = board.folders[column];
    const [name, target] = board.columns[column].layout === "secret" ? [folder.slice(0, -1), folder.slice(0, -1)] : [folder, { folder }];
    const title = link(environmentLabel(folder, breakable(name)), "secrets", target);
    return h("th", { scope: "col" }, title, lockNotice(board, column, matching), fillButton(board, column, matching));
  }

  function restoreFocus({ row, column, label }) {
    const line = [...element.querySelectorAll("tr")].find((each) => each.dataset.name === row);
    const controls = [...(line?.cells[column]?.querySelectorAll("button, a") ?? [])];
    const control = controls.find((each) => each.ariaLabel === label) ?? controls.at(-1) ?? line?.querySelector("button");
    control?.focus({ preventScroll: true });
  }

  function show(rows, matching, text, whenEmpty) {
    const hadFocus = lastFocus && element.contains(document.activeElement) && { ...lastFocus };
    [previous, revealers] = [revealers, new Map()];
    closedColumns = board.folders.map((_, column) => rows.every((row) => isLocked(row.cells[column])));
    const heads = board.folders.map((_, column) => columnHead(column, matching));
    const head = h("thead", h("tr", h("th", { scope: "col" }, "Variable"), heads, hasSeveralColumns() && h("th.verdict", { scope: "col" }, "Result")));
    element.dataset.columns = board.folders.length;
    fill(element, rows.length ? h("table", head, h("tbody", rows.map((row) => tableRow(row, text)))) : whenEmpty);
    if (hadFocus) restoreFocus(hadFocus);
  }

  /** Call after the folders were listed again, since a revealer refers to the old slots. */
  function reset() {
    dispatchEvent(new Event("conceal"));
    revealers.clear();
  }

  return { element, show, reset };
}
