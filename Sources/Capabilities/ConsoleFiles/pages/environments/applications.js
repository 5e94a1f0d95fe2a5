// The cards of applications, each with its environments, for the home page and the Environments page.

import { button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { secretCount } from "../ui/folders.js";
import { address, card, link, quiet } from "../ui/layout.js";
import { guarded } from "../ui/rights.js";
import { isProduction } from "./stages.js";

const SHOWN_AT_HOME = 9;

export const queryOf = (folders) => ({ folders: folders.join(" ") });

export const newApplicationButton = () =>
  button("New application", () => (location.hash = address("environments", "new")), { tone: "primary", needs: ["secretsmanager:CreateSecret"] });

/** Renders an environment's name. Production stands out by contrast, since colour is reserved for faults. */
export const environmentLabel = (folder, text) => h(`span.environment.${isProduction(folder) ? "production" : ""}`, text);

function environmentLine({ folder, label, entry }) {
  const content = entry.isOnRequest ? "On request" : entry.ARN ? "In one secret" : secretCount(entry);
  return h("li", environmentLabel(folder, label), h("small", content));
}

export function applicationCard({ name, environments, folders }, headingTag) {
  return h("section.card.application", h(headingTag, link(name, "environments", queryOf(folders))), h("ul", environments.map(environmentLine)));
}

export function noApplicationsCard(isComplete) {
  const about = quiet("An application's secrets have names such as ", h("code", "dev/shop/DATABASE_URL"), ". To see folders with other names side by side, use Choose folders on the page Environments.");
  const start = h("p.if-allowed", guarded(link("Create an application", "environments", "new"), ["secretsmanager:CreateSecret"]), " from a .env file or one variable.");
  return card(isComplete ? "No applications found" : "No applications found so far", link("Browse all secrets", "secrets"), start, about);
}

/** Renders the first applications of a result of `findApplications`. */
export function applicationsSection({ applications, isComplete, hasMore }) {
  const all = link(isComplete && !hasMore && applications.length > SHOWN_AT_HOME ? `All ${applications.length} applications` : "All applications", "environments");
  const cards = applications.slice(0, SHOWN_AT_HOME).map((each) => applicationCard(each, "h3"));
  return h("section.stack.home-part", h(".row.spread", h("h2", "Applications"), all), h(".applications", cards));
}
