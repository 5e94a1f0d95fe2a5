// An application's History tab: who changed which variable, in which environment, and when.

import { missingRight } from "../api/rights.js";
import { ownARN, session } from "../api/session.js";
import { gapsNotice, trailProblem } from "../audit/records.js";
import { isReplica } from "../secrets/badges.js";
import { fill, h, notice } from "../ui/dom.js";
import { ownSecretName } from "../ui/folders.js";
import { field, input, select, submitButton, suggestions } from "../ui/forms.js";
import { asked, keepInAddress, paged, quiet, table } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { applicationHeading, applicationTabs, applicationTitle } from "./application-tabs.js";
import { queryOf } from "./applications.js";
import { splitFolders } from "./folders.js";
import { Feed, secretsIn, TRAIL_RIGHT } from "./history-feed.js";
import { placeOf, rowOf } from "./history-rows.js";
import { stageOf } from "./stages.js";

/**
 * @import { Line } from "./history-feed.js"
 * @import { Application } from "./history-rows.js"
 * @import { Secret } from "./history-sources.js"
 */

const SUGGESTIONS_MAX = 500;

/** @type {(feed: Feed) => unknown[]} Says what the list lacks. */
function gapNotices({ gaps, trailError, variables }) {
  const all = [...variables.values()];
  const primaries = new Set(all.flatMap(({ secret }) => (secret && isReplica(secret) ? [secret.PrimaryRegion] : [])));
  const sentences = [
    ...gaps,
    ...[...primaries].map(
      (region) => `Some secrets are replicas. Their changes are made, recorded and taken back in ${region}.`,
    ),
    ...(all.some(({ isUnlisted }) => isUnlisted)
      ? ["You may not list the versions of some secrets. That needs the right secretsmanager:ListSecretVersionIds."]
      : []),
  ];
  const fallback = quiet(
    "Without the audit trail, the list has the stored versions. It can lack deletions, and changes that were taken back.",
  );
  return [trailError && [trailProblem(trailError), fallback], gapsNotice(sentences)];
}

/** @type {(application: Application, environment: string, text: string) => Feed} */
function feedFor({ folders, listed, hasTrail }, environment, text) {
  const chosen = environment ? [environment] : folders;
  // The text may be a pasted value, so it reaches the audit trail only if it is the name of a variable.
  const isName = Boolean(text) && listed.some(({ Name }) => placeOf(folders, Name).variable === text);
  const patterns = chosen.flatMap((folder) => [folder + (isName ? text : "*"), ownSecretName(folder)]);
  return new Feed(listed, hasTrail ? patterns : [], (name) => {
    const { folder, variable } = placeOf(folders, name);
    const isMatch = isName ? variable === text : variable.toLowerCase().includes(text.toLowerCase());
    return chosen.includes(folder) && (isMatch || !variable);
  });
}

/** @type {(application: Application, environment: string, text: string) => Promise<Element>} */
function changeList(application, environment, text) {
  const feed = feedFor(application, environment, text);
  const titles = ["Change", "Environment", "When", "Actions"];
  const columns = Object.fromEntries(
    titles.map((title) => [title, (/** @type {Record<string, unknown>} */ row) => row[title]]),
  );
  return paged(async (/** @type {Line | undefined} */ after) => {
    const { lines, next } = await feed.page(after);
    const rows = await Promise.all(lines.map((line) => rowOf(line, application, feed)));
    const readOnly = [...new Set(rows.map(({ readOnlyIn }) => readOnlyIn).filter(Boolean))];
    const none = after ? "There are no older changes." : "No changes found.";
    const content = [
      gapNotices(feed),
      table(rows, columns, next ? "No change found so far. Choose Next to search further back." : none),
      readOnly.length > 0 &&
        h("small", `You cannot take back changes in ${readOnly.join(", ")}. That needs a grant to write there.`),
    ];
    return { content, next };
  });
}

/** @type {(application: Application) => Promise<unknown[]>} Says what the caller's rights leave out. */
async function rightsNotices({ folders, labels, listed, hasTrail }) {
  const { region } = /** @type {{ region?: string }} */ (session);
  /** @param {string} folder */
  function isHidden(folder) {
    const arns = [`${folder}NAME`, ownSecretName(folder)].map((name) =>
      ownARN("secretsmanager", region, `secret:${name}-AAAAAA`),
    );
    return (
      !listed.some(({ Name }) => placeOf(folders, Name).folder === folder) &&
      missingRight(["secretsmanager:DescribeSecret", arns])
    );
  }
  const hidden = (await Promise.all(folders.map(isHidden))).flatMap((right, index) => (right ? [labels[index]] : []));
  const limits = `So this list has the stored versions, with their authors. It cannot name who took back or deleted something, and can lack such changes. An administrator can give you the right ${TRAIL_RIGHT}.`;
  return [
    !hasTrail && notice("", "You may not read the audit trail.", h("p", limits)),
    hidden.length > 0 &&
      quiet(`You may not see the variables of ${hidden.join(", ")}, so their versions are not listed.`),
  ];
}

/** @param {string[]} folders */
export async function historyPage(folders) {
  const [listed, lacking] = await Promise.all([secretsIn(folders), missingRight([TRAIL_RIGHT, "*"])]);
  const labels = folders.length > 1 ? splitFolders(folders).labels : [stageOf(folders[0])?.label ?? folders[0]];
  const application = { folders, labels, listed, hasTrail: !lacking };
  const query = /** @type {Record<string, string>} */ (asked());
  const options = { "": "All", ...Object.fromEntries(folders.map((folder, index) => [folder, labels[index]])) };
  const environment = /** @type {HTMLSelectElement} */ (select(options, { onchange: search }));
  environment.value = folders.includes(query.environment) ? query.environment : "";
  const variable = /** @type {HTMLInputElement} */ (input({ value: query.q, placeholder: "Name, or a part of it" }));
  const names = [...new Set(listed.map(({ Name }) => placeOf(folders, Name).variable))].filter(Boolean);
  const results = h(".stack");

  /** @param {Secret[]} [fresh] The secrets, if they were just listed. */
  async function show(fresh) {
    const place = h(".stack", { "aria-busy": "true" }, quiet("Loading…"));
    fill(results, place);
    try {
      const current = { ...application, listed: fresh ?? (await secretsIn(folders)) };
      fill(place, await changeList(current, environment.value, variable.value.trim()));
    } catch (error) {
      fill(place, problem(error));
    }
    place.ariaBusy = null;
  }

  /** @param {Event} event */
  function search(event) {
    event.preventDefault();
    keepInAddress({ ...queryOf(folders), environment: environment.value, q: variable.value.trim() });
    return show();
  }

  const fields = [
    field("Environment", environment, undefined),
    field("Variable", variable, undefined),
    submitButton("Filter", "", undefined),
  ];
  const attributes = { role: "search", "aria-label": "History", onsubmit: search };
  const filters = h(
    "form.history-filters",
    attributes,
    fields,
    suggestions(variable, Promise.resolve(names.slice(0, SUGGESTIONS_MAX))),
  );
  const [notices] = await Promise.all([rightsNotices(application), show(listed)]);
  return [
    applicationHeading(applicationTitle(folders)),
    applicationTabs(folders, "history"),
    h("section.card.stack.application-history", filters, notices, results),
  ];
}
