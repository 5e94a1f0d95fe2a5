// The card that shows what a takeover by a standby region would lose, as `conclave region standby check` does.

import { h } from "../ui/dom.js";
import { ago, badge, card, facts, quiet } from "../ui/layout.js";
import { findingList } from "./findings.js";

function report({ primary, standby, is_ready, remote_region, as_of, pending_changes, items, warnings = [], omitted_count }) {
  const hasRule = !items.some(({ code }) => code === "standby-no-rule");
  const state = is_ready ? ["Ready", "good"] : hasRule ? ["Not ready", "warn"] : ["No rule"];
  return h(
    ".stack",
    h(".row", h("strong", `${standby} as the standby of ${primary}`), badge(...state)),
    hasRule &&
      facts({
        "Changes that wait": pending_changes?.toLocaleString("en") ?? "Not known",
        [`Last report of ${remote_region}`]: as_of ? ago(as_of) : "None",
      }),
    items.length + warnings.length > 0 && findingList([...items, ...warnings]),
    omitted_count > 0 && quiet(`Findings that are not listed: ${omitted_count.toLocaleString("en")}.`),
  );
}

/** Takes the response of CheckStandby. Returns nothing if no region is paired. */
export function standbyCard({ reports, unknown }) {
  if (unknown) return card("Standby", [], quiet(unknown));
  if (!reports?.length) return undefined;
  const neverMoves = reports[0].never_moves.map((text) => h("li", text));
  const used = reports.filter(({ is_unused }) => !is_unused);
  return card("Standby", [], used.map(report), h("p", "What never moves to another region:"), h("ul", neverMoves));
}
