// Routes the URLs of the Environments area: the list of applications, or folders side by side.

import { draftAddress } from "../drafts.js";
import { say } from "../ui/actions.js";
import { asFolder } from "../ui/folders.js";
import { address, asked } from "../ui/layout.js";
import { applicationsPage } from "./applications.js";
import { boardPage } from "./board.js";
import { foldersNear } from "./discovery.js";
import { queryOf } from "./folders.js";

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

export async function environmentsPage() {
  const { folders, near = "" } = asked();
  // Only one page has staged changes, so that a second one cannot hide or replace them.
  const staged = draftAddress(".environments[data-unsaved]");
  if (staged) say("You have staged changes here. They stay if you choose other folders.");
  if (staged) return redirectTo(staged);
  if (folders) return boardPage(folders.split(" "));
  if (!near) return applicationsPage();
  const startedAt = location.hash;
  const columns = await foldersNear(asFolder(near));
  return location.hash === startedAt ? redirect(queryOf(columns)) : [];
}
