// A person's own teams and grants, as `conclave whoami` shows them.

import { RIGHTS, scopeOf } from "../access/terms.js";
import { conclave, ifAllowed } from "../api/services.js";
import { session } from "../api/session.js";
import { h, notice } from "../ui/dom.js";
import { ago, badge, card, facts, table } from "../ui/layout.js";

const COLUMNS = {
  What: scopeOf,
  Right: ({ Right, Approvers, RequireMfa }) => h(".row", h("span", RIGHTS[Right]), Approvers && badge("On request"), RequireMfa && badge("Second factor")),
  "Granted to": ({ Kind, Name }) => (Kind === "team" ? `Team ${Name}` : "You"),
  Until: ({ ExpiresAt }) => (ExpiresAt ? ["Ends ", ago(ExpiresAt)] : h("span.quiet", "No end")),
};

/** Resolves to undefined unless the caller is a person. */
export async function ownAccessCard() {
  const access = session.isPerson && (await ifAllowed(conclave("DescribeOwnAccess")));
  if (!access?.Teams) return undefined;
  const teams = facts({ "Your teams, as of your sign-in": access.Teams.join(", ") || "None" });
  const notes = access.Notes.map((text) => notice("", text));
  return card("Your teams and grants", [], notes, teams, table(access.Grants, COLUMNS, "No grant applies to this session."));
}
