// The heading and the tabs that an application's pages share. Each page's URL holds the application's folders.

import { heading, link, tabs } from "../ui/layout.js";
import { queryOf } from "./applications.js";
import { applicationName } from "./discovery.js";
import { setTitle } from "./folders.js";

/** @param {string[]} folders */
export const applicationTitle = (folders) => applicationName(folders) ?? setTitle(folders);

/**
 * @param {string} title
 * @param {unknown} [actions]
 */
export function applicationHeading(title, actions) {
  const parts = { above: link("All applications", "environments"), actions };
  return heading(title, parts);
}

/**
 * @param {string[]} folders
 * @param {"variables" | "history" | "access"} current
 */
export function applicationTabs(folders, current) {
  const query = queryOf(folders);
  const links = {
    variables: link("Variables", "environments", query),
    history: link("History", "environments", "history", query),
    access: link("Tokens and access", "environments", "access", query),
  };
  return tabs("Application", links, current);
}
