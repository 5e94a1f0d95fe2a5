// Routes the URLs of the Environments area: the list of applications, a new one, or one application's tabs.

import { matches, searchable } from "../access/search.js";
import { missingRight } from "../api/rights.js";
import { draftAddress } from "../drafts.js";
import { load } from "../frame.js";
import { button, say } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { asFolder } from "../ui/folders.js";
import { address, asked, count, heading, link, quiet } from "../ui/layout.js";
import { applicationCard, newApplicationButton, noApplicationsCard, queryOf } from "./applications.js";
import { boardPage } from "./board.js";
import { WHOM_TO_ASK } from "./creation-rights.js";
import { findApplications, foldersNear } from "./discovery.js";
import { checkedFolders, chooseFolders } from "./folders.js";

const PAGE_SIZE = 60;

const incompleteNote = ({ isComplete }) => !isComplete && "There are too many folders to search them all, so applications may be missing. ";

/** Of very many applications, the list has the first ones until the user searches or asks for all. */
async function applicationList(found, note) {
  async function findAll() {
    if (found.hasMore) found = await findApplications({ findsAll: true });
    fill(note, incompleteNote(found));
  }

  async function find(text) {
    if (text) await findAll();
    return found.applications.filter(({ name }) => matches(text, name));
  }

  const draw = (some) => (some.length ? h(".applications", some.map((each) => applicationCard(each, "h2"))) : quiet("No application matches."));
  const total = (rows) => (found.hasMore ? [`The first ${count(rows.length, "application")} `, showAll] : count(rows.length, "application"));
  const list = () => searchable("Search applications", { find, draw, total, pageSize: PAGE_SIZE });
  const showAll = button("Show all", () => findAll().then(async () => fill(element, await list())), { tone: "plain" });
  const element = h(".stack", await list());
  return element;
}

async function applicationsPage() {
  const [found, lacksCreating] = await Promise.all([findApplications(), missingRight(["secretsmanager:CreateSecret"])]);
  const { applications, known, isComplete } = found;
  const note = h("span", incompleteNote(found));
  const show = (folders) => (location.hash = address("environments", queryOf(folders)));
  const actions = [button("Choose folders", () => chooseFolders([], Promise.resolve(known), show)), newApplicationButton()];
  return [
    heading("Environments", { below: "Open an application to see its environments side by side.", actions }),
    applications.length ? await applicationList(found, note) : noApplicationsCard(isComplete),
    h("small", note, link("Browse all secrets", "secrets")),
    lacksCreating && h("small", `You may not create an application or an environment. ${WHOM_TO_ASK} its folder.`),
  ];
}

/** Replaces the URL, and waits until the router has begun to show it, which discards the current request. */
function redirectTo(target) {
  // The user may have gone elsewhere while this module was loading.
  if (!/^#\/(environments|compare)\b/.test(location.hash) || location.hash === target) return [];
  location.replace(target);
  return new Promise((resolve) => addEventListener("hashchange", resolve, { once: true }));
}

const redirect = (query) => redirectTo(address("environments", query));

/** Serves links to `#/compare?left=…&right=…`. */
export function comparePage() {
  const { left = "", right = "" } = asked();
  return redirect(left && right ? queryOf([left, right]) : { near: left || right });
}

export async function environmentsPage(tab) {
  const { folders, near = "" } = asked();
  if (folders && tab === "history") return (await load("environments/history.js")).historyPage(checkedFolders(folders.split(" ")));
  if (folders && tab === "access") return (await load("environments/access.js")).accessPage(checkedFolders(folders.split(" ")));
  // Only one page has staged changes, so that a second one cannot hide or replace them.
  const staged = draftAddress(".environments[data-unsaved]");
  if (staged) say(`You have staged changes here. ${tab === "new" ? "Save or discard them before you start a new application." : "They stay if you choose other folders."}`);
  if (staged) return redirectTo(staged);
  if (tab === "new") return (await load("environments/new-application.js")).newApplicationPage();
  if (folders) return boardPage(folders.split(" "));
  if (!near) return applicationsPage();
  const startedAt = location.hash;
  const columns = await foldersNear(asFolder(near));
  if (location.hash !== startedAt) return [];
  return tab === "history" ? redirectTo(address("environments", tab, queryOf(columns))) : redirect(queryOf(columns));
}
