// Routes the URLs of the Environments area: the list of applications, a new one, or one application's tabs.

import { matches, searchable } from "../access/search.js";
import { missingRight } from "../api/rights.js";
import { draftAddress } from "../drafts.js";
import { load } from "../frame.js";
import { button, say } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { asFolder } from "../ui/folders.js";
import { address, asked, count, heading, link, quiet } from "../ui/layout.js";
import { applicationCard, newApplicationButton, noApplicationsCard, queryOf } from "./applications.js";
import { boardPage } from "./board.js";
import { WHOM_TO_ASK } from "./creation-rights.js";
import { findApplications, foldersNear } from "./discovery.js";
import { checkedFolders, chooseFolders } from "./folders.js";

const PAGE_SIZE = 60;

function applicationList(applications) {
  return searchable("Search applications", {
    find: (text) => applications.filter(({ name }) => matches(text, name)),
    draw: (some) => (some.length ? h(".applications", some.map((each) => applicationCard(each, "h2"))) : quiet("No application matches.")),
    total: (rows) => count(rows.length, "application"),
    pageSize: PAGE_SIZE,
  });
}

async function applicationsPage() {
  const [{ applications, known, isComplete }, lacksCreating] = await Promise.all([findApplications(), missingRight(["secretsmanager:CreateSecret"])]);
  const show = (folders) => (location.hash = address("environments", queryOf(folders)));
  const actions = [button("Choose folders", () => chooseFolders([], Promise.resolve(known), show)), newApplicationButton()];
  return [
    heading("Environments", { below: "Open an application to see its environments side by side.", actions }),
    applications.length ? await applicationList(applications) : noApplicationsCard(isComplete),
    h("small", !isComplete && "There are too many folders to search them all, so applications may be missing. ", link("Browse all secrets", "secrets")),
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
