// Shows who can read or change a secret, and why, as `conclave access who-can` does.

import { conclave } from "../api/services.js";
import { accountOf } from "../api/session.js";
import { h, notice } from "../ui/dom.js";
import { badge, count, link, paged, table } from "../ui/layout.js";
import { identityLink, principalName } from "./names.js";

export const TYPES = {
  user: "User",
  role: "Role",
  team: "Team",
  person: "Person",
  session: "Session",
  account: "Passes the right on to its users and roles",
  external: "In another account",
};

export function principalTitle({ principal, type, grantee }) {
  if (type === "public") return badge("Every other account", "bad");
  if (grantee) return h("strong", principal);
  if (type === "root") return h("strong", "Root of the account");
  return type === "account" ? h("strong", `Account ${accountOf(principal) ?? principal}`) : principalName(principal);
}

const CERTAINTIES = { yes: () => badge("Yes", "able"), conditional: () => badge("Conditional", "warn"), no: () => h("span.quiet", "No") };

/**
 * Renders where a statement comes from, with links to the pages that edit the policy. The node sends `place` as text:
 * "statement 1 of the policy P of the group G".
 */
function source({ place, policy_arn: arn }) {
  const [, policy, kind, holder] = place.match(/^statement \d+(?: \(\w*\))? of the (?:managed )?policy (\S+) of the (\w+) (\S+)$/) ?? [];
  if (!holder) return h("div", place.replace(/^statement \d+ of /, "").replace(/^./, (letter) => letter.toUpperCase()));
  const name = arn ? link(policy, "access", "policies", arn) : policy;
  return h("div", "Policy ", name, kind === "group" && [" of the group ", identityLink(kind, holder)]);
}

const conditionLines = (conditions) => conditions.map((condition) => h("div", h("strong", "Only if "), condition));

/**
 * Returns a grant's conditions. Each names its statement; that is removed as redundant if there is only one statement.
 */
function conditionsOf({ statements, only_if: conditions }) {
  return statements.length === 1 ? conditions.map((each) => each.replace(` (${statements[0].place})`, "")) : conditions;
}

function reason(grant) {
  const what = grant.access === "read" ? "Read the value" : grant.actions.map((action) => action.split(":").at(-1)).join(", ");
  return h("div", what, h("small", grant.statements.map(({ place }) => h("div", `By ${place}`)), conditionLines(conditionsOf(grant))));
}

/** Lists each granting policy once, then the conditions on reading. Further details are collapsed. */
function why(entry) {
  const sources = new Map(entry.grants.flatMap(({ statements }) => statements.map(source)).map((line) => [line.textContent, line]));
  const conditions = entry.read === "conditional" ? entry.grants.filter(({ access }) => access === "read").flatMap(conditionsOf) : [];
  return [
    entry.type === "root" && h("div.quiet", "The root needs no policy."),
    [...sources.values()],
    h("small", conditionLines(conditions)),
    h("details", h("summary", "Actions and statements"), h(".stack.tight", entry.grants.map(reason))),
    entry.assumed_by && assumers(entry),
  ];
}

function assumers({ assumed_by: trusted, assumed_by_is_truncated: isCut }) {
  if (!trusted.length && !isCut) return h("small", "Nobody can assume this role now.");
  const line = (each) => h("div", principalTitle(each), h("small", conditionLines(each.only_if)));
  return h(
    "details",
    h("summary", `Can be assumed by ${count(trusted.length, "principal")}${isCut ? " or more" : ""}`),
    h(".stack.tight", trusted.map(line), isCut && h("small", "The role's trust policy may admit others.")),
  );
}

const COLUMNS = {
  Who: (entry) => [principalTitle(entry), TYPES[entry.grantee ?? entry.type] && h("small", TYPES[entry.grantee ?? entry.type])],
  Read: ({ read }) => CERTAINTIES[read](),
  Change: ({ change }) => CERTAINTIES[change](),
  Why: why,
};

/** Renders the paged list of principals. The node chooses the page size. */
export function whoCan(secret) {
  return paged(async (token) => {
    const { principals, notes, next_token: next } = await conclave("ListSecretAccess", { secret, next_token: token });
    const whenEmpty = next ? "Nobody among the principals checked so far. The next page checks more." : "Nobody else.";
    return { content: [notes.map((note) => notice("warn", note)), h(".who-can", table(principals, COLUMNS, whenEmpty))], next };
  });
}
