// One application's page: variables in rows, folders in columns. The URL holds only the folders.

import { session } from "../api/session.js";
import { offerTable } from "../requests/names.js";
import { waitingRequests } from "../requests/waiting.js";
import { button, openDialog, optionsToggle } from "../ui/actions.js";
import { fill, h, windowTitle } from "../ui/dom.js";
import { field, input, select } from "../ui/forms.js";
import { count, keepInAddress, quiet } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { inTurns } from "../ui/turns.js";
import { applicationHeading, applicationTabs, applicationTitle } from "./application-tabs.js";
import { queryOf } from "./applications.js";
import { buildRows, checkReading, checkRights, loadEntries, readSlot } from "./comparison.js";
import { findApplications } from "./discovery.js";
import { addVariable, importDotenv } from "./editing.js";
import { checkedFolders, chooseFolders, setTitle, splitFolders } from "./folders.js";
import { newGrid } from "./grid.js";
import { commonPattern, newEnvironment } from "./new-environment.js";
import { hiddenColumnsNote, nextSteps } from "./next-steps.js";
import { compareControl, unreadSlots } from "./reading.js";
import { review } from "./review.js";
import { reviewNotes } from "./review-notes.js";
import { WHOLE } from "./values.js";

const PAGE_SIZE = 100;
const TYPING_MILLISECONDS = 150;
/** Maps each view to the flag that its rows have. */
const VIEWS = { All: "entry", Missing: "isMissing", Shared: "isShared", Different: "isDifferent", Equal: "isEqual", "Not compared": "isUnknown", Staged: "isStaged" };
const VIEW_TONES = { Missing: "bad", Shared: "warn" };

/**
 * Returns the rows to list, each JSON secret but a login followed by its members, and the number of variables in each
 * view. `pinned` entries stay in any view, so that a row does not vanish while it is worked on.
 */
function filterRows(all, text, view, pinned) {
  const matches = (name) => name.toLowerCase().includes(text.toLowerCase());
  const totals = Object.fromEntries(Object.keys(VIEWS).map((name) => [name, 0]));
  const rows = all.flatMap((row) => {
    const variables = (row.members.length && !row.isLogin ? row.members : [row]).filter((each) => matches(row.entry.name) || matches(each.key));
    for (const [name, flag] of Object.entries(VIEWS)) totals[name] += variables.filter((each) => each[flag]).length;
    const shown = variables.filter((each) => each[VIEWS[view]] || pinned.has(row.entry.name));
    const isShown = shown.length > 0 || (variables.length > 0 && row[VIEWS[view]]);
    return isShown ? [row, ...shown.filter((each) => each !== row)] : [];
  });
  return { rows, totals };
}

/**
 * For a new application, `fresh` has its staged `changes` and the names that were `leftOut`. A failure to list the
 * folder is then thrown, so that the caller keeps its input.
 */
export async function boardPage(askedFolders, fresh) {
  const changes = fresh?.changes ?? new Map();
  const pinned = new Set();
  /**
   * What the grid and the dialogs share: the `folders`, their short `labels`, the result of `loadEntries`,
   * the caller's waiting `requests`, the staged `changes` by secret name, the folder that was last `added`, and functions
   * that update the page.
   */
  const board = { folders: [], changes, draw, compare, inBulk, afterStaging, showStaged, holdFor, pin: (entry) => pinned.add(entry.name) };
  if (fresh) board.added = { folder: askedFolders[0], isApplication: true, leftOut: fresh.leftOut };
  const grid = newGrid(board);
  let [view, start, applications, matching] = ["All", 0, [], []];
  let latestLoad, latestDraw, typingTimer, openEditor;

  const chooser = select({}, { onfocus: discoverAll, onchange: () => open(chooser.value.split(" ")).catch(showFailure) });
  const filter = input({ type: "search", maxlength: 512, placeholder: "Filter by name", oninput: onTyping });
  const views = h(".row.views", { role: "group", "aria-label": "Show" });
  const [reading, progress, failure] = [h(".row.reading"), h(".row", { role: "status" }), h("div", { role: "alert" })];
  const [topPager, bottomPager] = [h(".row.end"), h(".row.end")];
  const stagedBar = h(".staged-bar.row.spread", { role: "region", "aria-label": "Staged changes", hidden: true });
  const [steps, hiddenColumns] = [h(".next-steps", { role: "status" }), h(".hidden-columns")];
  let suggested = discover();
  const choose = () => chooseFolders(board.folders, discoverAll().then(({ known }) => known), open);
  const refresher = button("Refresh", () => board.entries && open(board.folders).catch(showFailure));
  const fields = [field("Application", chooser), button("Choose folders", choose), field("Filter", filter), refresher];
  // On a phone the filters and the views are folded away, and this line sums them up.
  const tally = h("p.tally");
  const controls = h(".environment-controls", tally, optionsToggle("Filters", false), h(".environment-search", { role: "search" }, fields));
  const letterNote = h("span", "Cells of a row with the same letter have equal values. A shared credential is the same in production and elsewhere. ");
  const legend = h("small", letterNote, "Arrow keys move through the table.");
  const notes = h(".stack.review-notes");
  const content = h(".stack", progress, topPager, grid.element, h(".row.spread", legend, bottomPager), hiddenColumns);
  const card = h(".card.stack.environments", steps, h(".environment-tools", controls, views, reading), failure, stagedBar, content);
  const editors = h(".row", { hidden: true }, button("Import .env", () => importDotenv(board)), button("Add variable", () => addVariable(board), { tone: "primary" }));
  const adder = button("New environment", addEnvironment, { hidden: true, needs: ["secretsmanager:CreateSecret"] });
  const top = applicationHeading("Folders", [adder, editors]);
  const tabBar = h("div");

  const showFailure = (error) => fill(failure, problem(error));

  async function discover(options) {
    const found = await findApplications(options).catch(() => ({ applications: [], known: [] }));
    applications = found.applications;
    drawChooser();
    return found;
  }

  /** The page opens with only the first of very many applications. */
  function discoverAll() {
    suggested = suggested.then((found) => (found.hasMore ? discover({ findsAll: true }) : found));
    return suggested;
  }

  async function addEnvironment() {
    const known = (await discoverAll()).applications.flatMap(({ environments }) => environments);
    await newEnvironment(board, known, async (folders, folder) => {
      filter.value = "";
      await open(folders);
      const isEmpty = ![...board.entries.values()].some(({ slots }) => slots[folders.indexOf(folder)].exists);
      board.added = isEmpty ? { folder } : undefined;
      drawSteps();
    });
  }

  function drawSteps() {
    const next = nextSteps(board, addEnvironment);
    // A screen reader would repeat the notice after each redraw.
    if (!next || !next.isEqualNode(steps.firstChild)) fill(steps, next);
  }

  function onTyping() {
    clearTimeout(typingTimer);
    typingTimer = setTimeout(() => setView(view), TYPING_MILLISECONDS);
  }

  function setView(name) {
    [view, start] = [name, 0];
    pinned.clear();
    return draw();
  }

  function showStaged() {
    filter.value = "";
    return setView(changes.size ? "Staged" : "All");
  }

  function drawChooser() {
    const pattern = commonPattern(board.folders);
    const current = applications.find(({ environments }) => environments[0].pattern === pattern);
    // An environment that is not saved yet belongs to the application too.
    const isWhole = current?.folders.every((folder) => board.folders.includes(folder));
    const options = new Map(applications.map((each) => [(each === current && isWhole ? board : each).folders.join(" "), each.name]));
    if (board.folders.length && !options.has(board.folders.join(" "))) options.set(board.folders.join(" "), setTitle(board.folders));
    fill(chooser, [...options].map(([value, title]) => h("option", { value }, title)));
    chooser.value = board.folders.join(" ");
    fill(hiddenColumns, hiddenColumnsNote(board, current?.environments ?? []));
  }

  /** Lists the folders and shows them. Staged changes stay, even in folders that are not shown. */
  async function open(folders) {
    const request = (latestLoad = {});
    chooser.ariaBusy = "true";
    try {
      const [loaded, waiting] = await Promise.all([loadEntries(folders, [...changes.keys()]), session.isPerson ? waitingRequests() : []]);
      if (request !== latestLoad) return;
      const isSame = String(folders) === String(board.folders);
      Object.assign(board, loaded, { folders, labels: splitFolders(folders).labels, requests: waiting.filter(({ IsOwn }) => IsOwn) });
      const title = applicationTitle(folders);
      fill(tabBar, applicationTabs(folders, "variables"));
      fill(top.querySelector("h1"), title);
      if (card.isConnected) document.title = windowTitle(title, session.region);
      adder.hidden = false;
      editors.hidden = !board.columns.some(({ isWritable }) => isWritable);
      if (card.isConnected) keepInAddress(queryOf(folders));
      fill(failure);
      grid.reset();
      await (isSame ? draw() : setView("All"));
    } finally {
      if (request === latestLoad) {
        chooser.ariaBusy = null;
        drawChooser();
      }
    }
  }

  async function draw() {
    if (!board.entries) return;
    const request = (latestDraw = {});
    if (view === "Staged" && !changes.size) view = "All";
    const text = filter.value.trim();
    const filtered = () => filterRows(buildRows(board.entries, changes), text, view, pinned);
    const pageOf = (rows) => rows.slice((start = start < rows.length ? start : 0), start + PAGE_SIZE);
    // Permissions are checked only for the rows on display, since there may be thousands.
    grid.element.ariaBusy = "true";
    await Promise.all([...new Set(pageOf(filtered().rows).flatMap((row) => row.entry.slots))].map(checkRights));
    if (request !== latestDraw) return;
    const { rows, totals } = filtered();
    const page = pageOf(rows);
    if (page[0] && page[0].key !== WHOLE) page.unshift(rows.find((row) => row.entry === page[0].entry));
    matching = rows;
    grid.show(page, rows, text, emptyNotice(totals, text));
    grid.element.ariaBusy = null;
    legend.hidden = !rows.length || board.folders.length === 1;
    letterNote.hidden = !grid.element.querySelector(".letter");
    if (notes.isConnected) fill(notes, reviewNotes(board));
    drawSteps();
    drawViews(totals);
    drawReading();
    drawPagers();
    drawStaged();
  }

  function emptyNotice(totals, text) {
    if (!totals.All && !text) {
      return [quiet("These folders have no secret that you may see. Folder names are case-sensitive."), board.patterns.length > 0 && offerTable(board.patterns)];
    }
    const caveat = totals["Not compared"] > 0 && ` Not compared yet: ${count(totals["Not compared"], "variable")}.`;
    return quiet("No variable matches.", caveat, text && " Members of JSON secrets are found once their values are read.");
  }

  function drawViews(totals) {
    const isOffered = (name) => name === view || name === "All" || (totals[name] > 0 && (name !== "Not compared" || board.folders.length > 1));
    const viewButton = (name) => {
      const attributes = { "aria-label": name, "aria-description": count(totals[name], "variable"), "aria-pressed": String(name === view) };
      const element = button(name, () => setView(name), attributes);
      element.append(" ", h(`span.${(totals[name] && VIEW_TONES[name]) || "quiet"}`, totals[name].toLocaleString("en")));
      return element;
    };
    const faults = Object.keys(VIEW_TONES).filter((name) => totals[name]).map((name) => ` · ${totals[name].toLocaleString("en")} ${name.toLowerCase()}`);
    fill(tally, h("strong", count(totals.All, filter.value.trim() ? "matching variable" : "variable")), faults);
    fill(views, Object.keys(VIEWS).filter(isOffered).map(viewButton));
  }

  function drawReading() {
    const entries = matching.filter((row) => row.key === WHOLE).map((row) => row.entry);
    const control = compareControl(board, entries);
    if (!control && reading.contains(document.activeElement)) views.firstChild.focus({ preventScroll: true });
    fill(reading, control);
  }

  function drawPagers() {
    const end = Math.min(start + PAGE_SIZE, matching.length);
    async function turn(to) {
      start = to;
      await draw();
      topPager.scrollIntoView({ block: "nearest" });
    }
    const pager = () => [
      h("small", `Rows ${(start + 1).toLocaleString("en")} to ${end.toLocaleString("en")} of ${matching.length.toLocaleString("en")}`),
      button("Previous", () => turn(start - PAGE_SIZE), { of: "page", disabled: !start }),
      button("Next", () => turn(end), { of: "page", disabled: end === matching.length }),
    ];
    for (const place of [topPager, bottomPager]) fill(place, matching.length > PAGE_SIZE && pager());
  }

  function drawStaged() {
    const edits = [...changes.values()].reduce((sum, change) => sum + change.edits.size, 0);
    const failed = [...changes.values()].filter((change) => change.error).length;
    if (!changes.size && stagedBar.contains(document.activeElement)) filter.focus({ preventScroll: true });
    stagedBar.hidden = !changes.size;
    card.toggleAttribute("data-unsaved", changes.size > 0 || Boolean(openEditor?.open));
    const summary = h("div", h("strong", `${count(edits, "change")} staged`), failed > 0 && h("small", `${count(failed, "secret")} could not be saved.`));
    const reviewer = button("Review and save", openReview, { tone: "primary" });
    fill(stagedBar, summary, h(".row", button("Discard", askToDiscard, { of: "all changes" }), reviewer));
  }

  function openReview() {
    fill(notes, reviewNotes(board));
    return review(changes, afterReview, notes);
  }

  function askToDiscard() {
    openDialog("Discard all staged changes?", (close) => {
      const discard = () => {
        changes.clear();
        close();
        return afterStaging();
      };
      const buttons = [button("Discard", discard, { tone: "primary.bad" }), button("Cancel", close, { autofocus: true })];
      return [quiet("They are not saved, so what you typed will be lost."), h(".row.buttons", buttons)];
    });
  }

  async function afterReview(savedCount) {
    drawStaged();
    // The first secret of a folder makes it an environment.
    if (savedCount && board.folders.some((folder) => !applications.some(({ environments }) => environments.some((each) => each.folder === folder)))) suggested = discover();
    const hasFailures = [...changes.values()].some((change) => change.error);
    await (savedCount || hasFailures ? open(board.folders).catch(showFailure) : afterStaging());
  }

  function afterStaging() {
    dispatchEvent(new Event("conceal"));
    drawStaged();
    return draw();
  }

  function holdFor(dialog) {
    openEditor = dialog;
    drawStaged();
    dialog.addEventListener("close", drawStaged);
  }

  /** Runs `work` for each item, with progress and a Stop button. Returns a map from each failed item to its error. */
  async function inBulk(verb, items, work) {
    const text = h("small", { "aria-hidden": "true" });
    const bar = h("progress", { max: items.length, "aria-label": "Progress" });
    let [done, isStopped] = [0, false];
    if (items.length > board.folders.length) fill(progress, bar, text, button("Stop", () => (isStopped = true)));
    const step = (item) => work(item).finally(() => fill(text, `${verb} ${(bar.value = ++done)} of ${items.length}…`));
    const errors = await inTurns(items, step, () => !isStopped && card.isConnected);
    if (progress.contains(document.activeElement)) views.firstChild.focus({ preventScroll: true });
    fill(progress);
    return errors;
  }

  async function compare(entries) {
    // Checking first keeps predictable refusals out of the audit trail.
    await Promise.all(unreadSlots(entries).map(checkReading));
    await inBulk("Read", unreadSlots(entries), readSlot);
    await draw();
  }

  try {
    await open(checkedFolders(askedFolders));
  } catch (error) {
    if (fresh) throw error;
    showFailure(error);
  }
  return [top, tabBar, card];
}
