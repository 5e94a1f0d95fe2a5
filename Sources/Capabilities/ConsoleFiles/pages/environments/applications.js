// The list of applications, each with its environments, and the start of that list for the home page.

import { matches, searchable } from "../access/search.js";
import { button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { secretCount } from "../ui/folders.js";
import { address, card, count, heading, link, quiet } from "../ui/layout.js";
import { findApplications } from "./discovery.js";
import { chooseFolders, environmentLabel, queryOf } from "./folders.js";

const PAGE_SIZE = 60;
const SHOWN_AT_HOME = 9;

function environmentLine({ folder, label, entry }) {
  const content = entry.isOnRequest ? "On request" : entry.ARN ? "In one secret" : secretCount(entry);
  return h("li", environmentLabel(folder, label), h("small", content));
}

function applicationCard({ name, environments, folders }, headingTag) {
  return h("section.card.application", h(headingTag, link(name, "environments", queryOf(folders))), h("ul", environments.map(environmentLine)));
}

export function noApplicationsCard() {
  const about = quiet("Name secrets by environment and application, such as ", h("code", "dev/shop/DATABASE_URL"), ". If your environments have unusual names, choose their folders on the page Environments.");
  return card("No applications found", link("Browse all secrets", "secrets"), about);
}

function applicationList(applications) {
  return searchable("Search applications", {
    find: (text) => applications.filter(({ name }) => matches(text, name)),
    draw: (some) => (some.length ? h(".applications", some.map((each) => applicationCard(each, "h2"))) : quiet("No application matches.")),
    total: (rows) => count(rows.length, "application"),
    pageSize: PAGE_SIZE,
  });
}

/** Renders the first applications of a result of `findApplications`. */
export function applicationsSection({ applications, isComplete }) {
  const all = link(isComplete && applications.length > SHOWN_AT_HOME ? `All ${applications.length} applications` : "All applications", "environments");
  const cards = applications.slice(0, SHOWN_AT_HOME).map((each) => applicationCard(each, "h3"));
  return h("section.stack.home-part", h(".row.spread", h("h2", "Applications"), all), h(".applications", cards));
}

export async function applicationsPage() {
  const { applications, known, isComplete } = await findApplications();
  const show = (folders) => (location.hash = address("environments", queryOf(folders)));
  const actions = button("Choose folders", () => chooseFolders([], Promise.resolve(known), show));
  return [
    heading("Environments", { below: "Open an application to see its environments side by side.", actions }),
    applications.length ? await applicationList(applications) : noApplicationsCard(),
    h("small", !isComplete && "There are too many folders to search them all, so applications may be missing. ", link("Browse all secrets", "secrets")),
  ];
}
