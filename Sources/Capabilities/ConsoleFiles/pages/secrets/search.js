// Loads pages of the secret list. Name searches use SearchSecrets; other filters and sort orders use ListSecrets.

import { missingRight } from "../api/rights.js";
import { conclave, ifAllowed, secrets } from "../api/services.js";
import { withState } from "./badges.js";

const PAGE_SIZE = 50;
const SORTED_MAX = 500;
const DATES = { "created-date": "CreatedDate", "last-changed-date": "LastChangedDate", "last-accessed-date": "LastAccessedDate" };

/** In `FILTERS` and `ORDERS`, the first entry is the default. The other keys are values that ListSecrets accepts. */
export const FILTERS = {
  "": "Any part of the name",
  name: "Start of the name",
  description: "Description",
  "tag-key": "Tag key",
  "tag-value": "Tag value",
  "primary-region": "Primary region",
  all: "All words",
};
export const ORDERS = {
  "": "Name, A to Z",
  "name.desc": "Name, Z to A",
  "created-date.desc": "Newest",
  "created-date.asc": "Oldest",
  "last-changed-date.desc": "Last changed",
  "last-accessed-date.desc": "Last retrieved",
  "last-accessed-date.asc": "Longest unused",
};

export const mayList = async () => !(await missingRight(["secretsmanager:ListSecrets", "*"]));

/** Fetches SearchSecrets pages until it has `most` matches. `isWhole` is true if no pages remain. */
export async function searchUpTo(most, members) {
  const found = [];
  let NextToken;
  do {
    const page = await conclave("SearchSecrets", { ...members, NextToken });
    found.push(...page.SecretList);
    NextToken = page.NextToken;
  } while (NextToken && found.length < most);
  return { found, isWhole: !NextToken };
}

/**
 * Loads the first page for `search`, the URL's query. Returns `secrets`, and `next`, which loads the following page. A
 * folder page also has `folders`, and `counted`, which loads them with their counts. A long scan stops when `isWanted`
 * returns false.
 */
export async function firstPage(search, isWanted) {
  if (search.in && search.q) return listed(search, isWanted);
  if (search.sort) return !search.q && (await mayList()) ? listed(search, isWanted) : sortedHere(search);
  const page = await searched(search);
  if (page.secrets.length || page.folders?.length) return page;
  // Fall back to ListSecrets, since a policy may allow it but not DescribeSecret, which SearchSecrets filters by.
  const fallback = { ...search, in: "name" };
  return (isPrefix(search.folder) && isPrefix(search.q) && (await mayList()) && (await ifAllowed(listed(fallback, isWanted)))) || page;
}

const membersOf = (search) => ({ Prefix: search.folder, Text: search.q, IncludePlannedDeletion: Boolean(search.deleted) });

async function searched(search, NextToken) {
  const members = { ...membersOf(search), Folders: !search.q, MaxResults: PAGE_SIZE, NextToken };
  const page = await conclave("SearchSecrets", members);
  return {
    secrets: page.SecretList,
    folders: page.Folders,
    counted: async () => (await conclave("SearchSecrets", { ...members, Counts: true })).Folders,
    next: page.NextToken && (() => searched(search, page.NextToken)),
  };
}

/** Sorts in the browser, since SearchSecrets returns results only in ascending name order. */
async function sortedHere(search) {
  const [by, direction] = search.sort.split(".");
  const load = async (start) => {
    const { found, isWhole } = await searchUpTo(SORTED_MAX, membersOf(search));
    if (!isWhole) throw new Error(`More than ${SORTED_MAX} secrets match, too many for this order. Narrow the search, or sort by “${ORDERS[""]}”.`);
    if (DATES[by]) found.sort((one, other) => (one[DATES[by]] ?? 0) - (other[DATES[by]] ?? 0));
    if (direction === "desc") found.reverse();
    const end = start + PAGE_SIZE;
    return { secrets: found.slice(start, end), next: end < found.length && (() => load(end)) };
  };
  return load(0);
}

const isFilter = (text) => !/[^\w :@/+=.!-]/.test(text);
/** ListSecrets reads a leading "!" as "not". */
const isPrefix = (text) => isFilter(text) && !text.startsWith("!");

/**
 * Loads a page with ListSecrets. A node scans only a few thousand secrets per call, so finding rare matches takes
 * several calls.
 */
async function listed(search, isWanted, NextToken) {
  if (!isFilter(search.q)) throw new Error("Search with letters from A to Z, digits, spaces and : _ @ / + = . - !");
  const [SortBy, SortOrder] = (search.sort || "name.asc").split(".");
  const filters = [["name", isPrefix(search.folder) && search.folder], [search.in, search.q]].filter(([, value]) => value);
  const Filters = filters.map(([Key, value]) => ({ Key, Values: [value] }));
  const members = { Filters, SortBy, SortOrder, IncludePlannedDeletion: Boolean(search.deleted) };
  const found = [];
  do {
    const page = await secrets("ListSecrets", { ...members, MaxResults: PAGE_SIZE - found.length, NextToken });
    found.push(...page.SecretList.filter((secret) => secret.Name.startsWith(search.folder)));
    NextToken = page.NextToken;
  } while (NextToken && found.length < PAGE_SIZE && isWanted());
  return { secrets: await withState(found), next: NextToken && (() => listed(search, isWanted, NextToken)) };
}
