// Shows the names and patterns that a person can request, and the names that a request matches. The name of a parameter
// starts with `ssm:`.

import { conclave, ifAllowed } from "../api/services.js";
import { session } from "../api/session.js";
import { button } from "../ui/actions.js";
import { breakable, h, notice } from "../ui/dom.js";
import { paged, quiet, rowActions, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";

const PAGE_SIZE = 50;
const MATCHES_SHOWN = 20;

/** Resolves to undefined if a policy denies the call. */
const listNames = (members) => ifAllowed(conclave("ListRequestableNames", members));

/** Returns a page of `Names` and the `Patterns`. Nothing can be requested during an outage. */
export const requestable = async (members) => (session.isPerson && !session.outage && (await listNames(members))) || { Names: [], Patterns: [] };

/** Opens the request dialog for a name or pattern. */
export const requestName = async (name) => (await import("./request-form.js")).requestRefused(name);

const COLUMNS = { "Name or pattern": (name) => h("code", breakable(name)), Actions: (name) => rowActions(button("Request", () => requestName(name), { of: name })) };

export const offerTable = (names) => h(".offers", table(names, COLUMNS, "There are no more."));

/** Renders what the caller can request under `Prefix`. Resolves to undefined if there is nothing. */
export async function offerSection(Prefix, Text) {
  const load = (NextToken) => requestable({ Prefix, Text, MaxResults: PAGE_SIZE, NextToken });
  const first = await load();
  if (!first.Names.length && !first.Patterns.length) return undefined;
  const list = await paged(async (token) => {
    const { Names, Patterns, NextToken } = token ? await load(token) : first;
    // Patterns come last, so that people ask for single names.
    return { content: offerTable([...new Set([...Names, ...(NextToken ? [] : Patterns)])]), next: NextToken };
  });
  return h("section.stack", h("h2", "On request"), quiet("You can read these for a limited time, once another person approves."), list);
}

/** Renders the names that a request matches, as far as the caller may see them. */
export function matchingNames({ RequestId, Pattern }) {
  return attempt(async () => {
    const page = Pattern && (await listNames({ RequestId, MaxResults: MATCHES_SHOWN }));
    if (!page) return undefined;
    const items = page.Names.map((name) => h("li", h("code", breakable(name))));
    if (items.length) return h("div", quiet("Of the names that you can see, it matches:"), h("ul.matches", items, page.NextToken && h("li", "and more")));
    if (page.CanSeeNames) return notice("warn", `${Pattern} matches no name that you can see.`, h("p", "Check its spelling."));
    return quiet("You may not see which names match, so the spelling is not checked.");
  });
}
