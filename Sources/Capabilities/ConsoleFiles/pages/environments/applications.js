// The list of applications, each with its environments.

import { matches, searchable } from "../access/search.js";
import { waitingCard, waitingRequests } from "../requests/waiting.js";
import { secretCount } from "../secrets/list-rows.js";
import { button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { address, count, heading, link, quiet } from "../ui/layout.js";
import { findApplications } from "./discovery.js";
import { chooseFolders, environmentLabel, queryOf } from "./folders.js";

const PAGE_SIZE = 60;

function environmentLine({ folder, label, entry }) {
  const content = entry.isOnRequest ? "On request" : entry.ARN ? "In one secret" : secretCount(entry);
  return h("li", environmentLabel(folder, label), h("small", content));
}

function applicationCard({ name, environments, folders }) {
  return h("section.card.application", h("h2", link(name, "environments", queryOf(folders))), h("ul.entries", environments.map(environmentLine)));
}

function emptyCard() {
  const about = quiet("Name secrets by environment and application, such as ", h("code", "dev/shop/DATABASE_URL"), ". If your environments have unusual names, choose their folders.");
  return h(".card", h(".empty.stack", h("h2", "No applications found"), about));
}

function applicationList(applications) {
  return searchable("Search applications", {
    find: (text) => applications.filter(({ name }) => matches(text, name)),
    draw: (some) => (some.length ? h(".applications", some.map(applicationCard)) : quiet("No application matches.")),
    total: (rows) => count(rows.length, "application"),
    pageSize: PAGE_SIZE,
  });
}

export async function applicationsPage() {
  const [{ applications, known, isComplete }, waiting] = await Promise.all([findApplications(), waitingRequests()]);
  const show = (folders) => (location.hash = address("environments", queryOf(folders)));
  const actions = button("Choose folders", () => chooseFolders([], Promise.resolve(known), show));
  return [
    heading("Environments", { below: "Open an application to see its environments side by side.", actions }),
    waitingCard(waiting.filter(({ CanApprove, IsOwn }) => CanApprove || IsOwn)),
    applications.length ? await applicationList(applications) : emptyCard(),
    h("small", !isComplete && "There are too many folders to search them all, so applications may be missing. ", link("Browse all secrets", "secrets")),
  ];
}
