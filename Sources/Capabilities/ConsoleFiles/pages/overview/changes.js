// The home page's cards for recent changes and, in an empty account, first steps.

import { missingRight } from "../api/rights.js";
import { secrets } from "../api/services.js";
import { load } from "../frame.js";
import { isOffered } from "../navigation.js";
import { fill, h } from "../ui/dom.js";
import { ago, card, link, quiet } from "../ui/layout.js";
import { guarded } from "../ui/rights.js";

const SHOWN = 8;

/**
 * Returns the most recently changed secrets, which the node reads from a sorted index. Returns undefined if the caller
 * cannot list secrets.
 */
export async function lastChanged() {
  if (await missingRight(["secretsmanager:ListSecrets", "*"])) return undefined;
  const asked = secrets("ListSecrets", { SortBy: "last-changed-date", SortOrder: "desc", MaxResults: SHOWN });
  return asked.then(({ SecretList }) => SecretList, () => undefined);
}

/**
 * Returns the card of recent changes. It fills in asynchronously, since reading the audit trail can take seconds, and
 * falls back to the secrets' modification dates if the trail is unavailable. With nothing to show, it removes itself.
 */
export function changesCard(listed, own) {
  const [place, actions] = [h(".stack", { "aria-busy": "true" }, quiet("Loading…")), h("span")];
  const element = card("Recent changes", actions, place);
  const newest = listed ?? own.secrets.toSorted((one, other) => other.LastChangedDate - one.LastChangedDate).slice(0, SHOWN);

  function byDates(why) {
    const row = (secret) => h("li", link(secret.Name, "secrets", secret.Name), h("small", ago(secret.LastChangedDate)));
    const scope = !listed && own.more && `Among your first ${own.secrets.length} secrets by name. `;
    return newest.length > 0 && [h("ul.entries", newest.map(row)), (scope || why) && h("small", scope, why)];
  }

  async function content() {
    if (await missingRight(["cloudtrail:LookupEvents", "*"])) return byDates();
    try {
      const { recentChanges } = await load("audit/recent.js");
      const changes = await recentChanges(SHOWN, byDates);
      fill(actions, (await isOffered("audit")) && link("Audit trail", "audit"));
      return changes;
    } catch ({ code }) {
      if (code === "UnsupportedOperation") return byDates("This node keeps no audit trail, so it cannot tell who made a change.");
      return byDates(code !== "AccessDenied" && "The audit trail has not answered, so the console cannot tell who made a change.");
    }
  }

  content().then((shown) => {
    fill(place, shown);
    place.ariaBusy = null;
    if (!place.hasChildNodes()) element.remove();
  });
  return element;
}

export function firstSteps() {
  const step = (title, needs, text) => h("li.if-allowed", guarded(title, needs), h("small", text));
  const steps = [
    step(link("Create your first application", "environments", "new"), ["secretsmanager:CreateSecret"], "Start from its .env file, then add production and a token."),
    step(link("Store your first secret", "new"), ["secretsmanager:CreateSecret"], "A name such as prod/shop/database puts it in a folder."),
    step(link("Give access", "access"), ["conclave:ListAccessGrants", "*"], "Let each team and each application read its folder."),
    step(link("Rotate a password", "rotation"), ["conclave:ListRotations", "*"], "Conclave can change a database's password on a schedule."),
  ];
  const importing = h("small", "To bring secrets from another store, use ", h("code", "conclave import"), ".");
  return card("No secrets yet", [], h("ol.steps.stack", steps), importing);
}
