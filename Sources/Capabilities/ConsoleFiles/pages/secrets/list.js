// The secret list. The node runs the search, the browser holds one page of results, and the URL holds the query.

import { missingRight } from "../api/rights.js";
import { offerSection } from "../requests/names.js";
import { button, copyable, optionsToggle } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { asFolder, folderCrumbs, openByName, secretCount } from "../ui/folders.js";
import { checkbox, checkField, field, input, select } from "../ui/forms.js";
import { address, asked, count, heading, keepInAddress, link, quiet } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";
import { newSelection } from "./bulk.js";
import { rowsOf } from "./list-rows.js";
import { FILTERS, firstPage, mayList, ORDERS } from "./search.js";

const TYPING_MILLISECONDS = 150;

const byName = () => openByName("secret", "Name or ARN");

function askedSearch() {
  const { folder = "", q = "", in: place, sort, deleted = "" } = asked();
  const known = (choices, key) => (Object.hasOwn(choices, key) ? key : "");
  return { folder: asFolder(folder), q, in: known(FILTERS, place), sort: known(ORDERS, sort), deleted };
}

export async function listPage() {
  let search = askedSearch();
  /**
   * `pages` holds a loader for each page up to the current one. `latest` identifies the newest request; responses to
   * older ones are ignored.
   */
  let pages, latest;
  const [crumbs, status, results] = [h("div"), h("small", { role: "status" }), h(".results.secret-list.stack")];
  const offers = h("div", { hidden: true });
  const selection = newSelection(() => show(pages), () => address("secrets", search));

  function begin() {
    const mine = search;
    fill(crumbs, folderCrumbs(mine.folder, (folder) => address("secrets", { ...mine, folder }), mine.q ? "All folders" : "All secrets"));
    return show([() => firstPage(mine, () => mine === search)]);
  }

  async function change(part, pause = 0) {
    const mine = (latest = search = { ...search, ...part });
    keepInAddress(mine);
    fill(status, "Searching…");
    results.ariaBusy = "true";
    await new Promise((resolve) => setTimeout(resolve, pause));
    if (mine === search && results.isConnected) await begin();
  }

  async function show(wanted) {
    const request = (latest = {});
    const offering = attempt(() => offerSection(search.folder, search.q));
    let page, instead;
    try {
      page = await wanted.at(-1)();
      if (!page.secrets.length && !page.folders?.length) instead = wanted.length > 1 ? quiet("There are no more.") : await nothing(search, await offering);
    } catch (error) {
      instead = [problem(error), error.code === "AccessDenied" && !search.q && byName()];
    }
    const offer = await offering;
    if (request !== latest) return;
    fill(offers, offer);
    offers.hidden = !offer;
    pages = wanted;
    selection.show(page?.secrets ?? []);
    const rows = !instead && rowsOf(page, search, selection);
    const isWhole = pages.length === 1 && !page?.next;
    fill(status, page && summary(page), page && !isWhole && " on this page");
    fill(results, instead ?? rows.element, !isWhole && pager(page?.next));
    results.ariaBusy = null;
    if (page?.folders?.length) showCounts(page, rows, isWhole, request);
  }

  /** Loads folder counts after the list is shown, since the node has to read each record to count it. */
  async function showCounts(page, rows, isWhole, request) {
    const counted = await page.counted().catch(() => undefined);
    if (request !== latest) return;
    if (!counted) return status.append(" · the folders could not be counted");
    rows.showCounts(counted);
    const SecretCount = counted.reduce((sum, folder) => sum + folder.SecretCount, page.secrets.length);
    if (isWhole) status.append(` · ${secretCount({ SecretCount, HasMoreSecrets: counted.some((folder) => folder.HasMoreSecrets) })} in all`);
  }

  function pager(next) {
    const turn = (label, to, disabled) => button(label, () => show(to).then(() => crumbs.scrollIntoView()), { disabled, of: "page" });
    const turns = [turn("Previous", pages.slice(0, -1), pages.length < 2), turn("Next", [...pages, next], !next)];
    return h(".row.end", h("small", `Page ${pages.length}`), turns);
  }

  await begin();
  const place = h(".row.spread", crumbs, status);
  const actions = [
    search.folder && link("Tokens and access", "environments", "access", { folders: search.folder }),
    button("Compare folders", () => (location.hash = address("environments", { near: search.folder }))),
    button("Store a new secret", () => (location.hash = address("new", { name: search.folder })), {
      tone: "primary",
      needs: ["secretsmanager:CreateSecret"],
    }),
  ];
  return [heading("Secrets", { actions }), h(".card.stack.browser", controls(search, change), place, selection.bar, results, offers)];
}

function controls(search, change) {
  const oninput = () => change({ q: text.value.trim() }, TYPING_MILLISECONDS);
  const text = input({ type: "search", value: search.q, maxlength: 512, placeholder: search.folder && `In ${search.folder}`, oninput });
  const filter = select(FILTERS, { value: search.in, onchange: () => change({ in: filter.value }) });
  const order = select(ORDERS, { value: search.sort, onchange: () => change({ sort: order.value }) });
  const deleted = checkbox({ checked: Boolean(search.deleted), onchange: () => change({ deleted: deleted.checked ? "yes" : "" }) });
  const options = optionsToggle("Options", search.in || search.sort || search.deleted);
  const fields = [field("Search", text), options, field("Search in", filter), field("Sort by", order), checkField("Show deleted", deleted)];
  return h(".search.secret-search", { role: "search" }, fields);
}

function summary({ secrets, folders = [] }) {
  const parts = [folders.length > 0 && count(folders.length, "folder"), (secrets.length > 0 || !folders.length) && count(secrets.length, "secret")];
  return parts.filter(Boolean).join(", ");
}

/** Renders the empty state: why the list is empty, and what to try. */
async function nothing(search, hasOffer) {
  const { q, folder, in: place } = search;
  if (hasOffer && !q) return quiet("There is no secret here that you can open now.");
  const isLimited = !(await mayList());
  const limit = isLimited && quiet("The list has only the secrets for which you have secretsmanager:DescribeSecret.");
  if (!q && !folder) return isLimited ? h(".empty.stack", h("h2", "No secrets to show"), limit, byName()) : firstSteps();
  const how = ["description", "all"].includes(place) ? "matches the start of words, in any case" : "matches from the start, in the exact case";
  const isByStart = !isLimited && (await missingRight(["secretsmanager:DescribeSecret"]));
  const ofNames = isByStart
    ? "Without secretsmanager:DescribeSecret, the search matches only the start of the whole name, in the exact case."
    : `No name${folder && ` in ${folder}`} contains “${q}”.`;
  return h(
    ".empty.stack",
    h("h2", q ? "No secret matches" : "This folder has no secrets"),
    q && quiet(place ? `“${FILTERS[place]}” ${how}.` : `${ofNames} “Search in” has descriptions and tags.`),
    limit,
    q && folder && h("p", link("Search all folders", "secrets", { ...search, folder: "" })),
    q && !place && (isLimited || q.startsWith("arn:")) && h("p", link("Open the secret with exactly this name or ARN", "secrets", q)),
  );
}

function firstSteps() {
  return h(
    ".empty.stack",
    h("h2", "No secrets yet"),
    quiet("A secret is a value under a name, such as a database login. Applications ask for it by that name, so you can change it without them."),
    h("p", link("Store your first secret", "new"), " here, or from a terminal:"),
    copyable("conclave secret set my/first --file secret.txt", "the command"),
  );
}
