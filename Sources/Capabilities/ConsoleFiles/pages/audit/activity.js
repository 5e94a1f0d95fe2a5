// An audit trail search and its results, for the whole account or for one secret or parameter.

import { missingRight } from "../api/rights.js";
import { button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { asked, card, count, keepInAddress, quiet } from "../ui/layout.js";
import { countsView } from "./counts.js";
import { exportRecords } from "./export.js";
import { filterForm } from "./filters.js";
import { matchesView } from "./matches.js";
import { periodOf } from "./period.js";
import { gapsNotice, trailProblem } from "./records.js";
import { lookUpBy, searchBy, timeText } from "./search.js";

const SEARCH_RIGHT = "conclave:SearchAuditRecords";

function hintsFor({ person, secret, since }) {
  return [
    (person || secret) && "Give a whole name, or write * for any characters.",
    secret && !/[/*]$/.test(secret) && "For a folder, end its name with a slash.",
    secret && "The names of secrets are case-sensitive.",
    secret?.startsWith("/") && "For a parameter, write ssm: before its name.",
    since !== "all" && "A longer period may have matches.",
  ].filter(Boolean);
}

function hiddenNote({ hidden, isWhole }) {
  if (isWhole && !hidden) return undefined;
  const number = hidden ? `${isWhole ? "" : "at least "}${count(hidden, "look-up")}` : "look-ups";
  return `Hidden: ${number} by the console, such as DescribeSecret. Reads of values, changes, refusals and failures are never hidden.`;
}

/**
 * Builds the search form and its results. `arn` restricts the search to one resource. `isLimited` selects LookupEvents
 * instead of SearchAuditRecords.
 */
export function trailView(arn, isLimited) {
  const defaultSince = arn ? "all" : "7d";
  const form = filterForm(!arn, change);
  const results = h(".stack");
  const exportButton = button("Export CSV", () => exportRecords(search));
  let query, search;

  function change(next) {
    keepInAddress({ ...asked(), ...next, since: next.since === defaultSince ? "" : next.since });
    run(next);
  }

  function zoom(start, end) {
    change({ ...query, since: timeText(start), until: timeText(end) });
  }

  async function run(next) {
    query = next;
    form.show(query);
    form.terms.hidden = isLimited;
    exportButton.disabled = true;
    const place = h(".stack", { "aria-busy": "true" }, quiet("Searching…"));
    fill(results, place);
    const isCurrent = () => place.parentNode === results;
    try {
      fill(place, await find(isCurrent));
      if (isCurrent()) exportButton.disabled = false;
    } catch (error) {
      fill(place, trailProblem(error));
      if (error.code === "AccessDenied" && arn && !isLimited && isCurrent()) {
        isLimited = true;
        run(query);
      }
    }
    place.ariaBusy = null;
  }

  async function find(isCurrent) {
    const hides = query.lookups !== "shown";
    const period = isLimited ? {} : periodOf(query);
    const terms = { principal: query.person, secret: arn ?? query.secret, action: query.action, outcome: query.outcome, access_request: query.request };
    const given = Object.fromEntries(Object.entries(terms).filter(([, text]) => text));
    const filters = { ...given, since: timeText(period.since), until: timeText(period.until), hide_console_lookups: hides };
    search = isLimited ? lookUpBy(arn, hides) : searchBy(filters);

    // The list and the counts read the trail independently. Show the progress of whichever has read further.
    const [warning, note, gaps] = [h(".stack", { role: "status" }), h("small.audit-hidden"), []];
    let best = { hidden: 0 };
    function report(progress) {
      gaps.push(...progress.gaps);
      if (progress.hidden >= best.hidden && (progress.isWhole || !best.isWhole)) best = progress;
      fill(warning, gapsNotice(gaps));
      fill(note, hiddenNote(best));
    }

    const matches = await matchesView(search, { arn, hints: isLimited ? [] : hintsFor(query), report });
    if (!isCurrent()) return undefined;
    const limited = quiet("Filters and the chart need the right ", h("code", SEARCH_RIGHT), ".");
    return [hides && note, warning, isLimited ? limited : countsView(search, period, report, zoom), matches];
  }

  run({ since: defaultSince, ...asked() });
  return { exportButton, content: h(".stack.audit", form.element, results) };
}

/** Returns the card that shows who used or changed the secret or parameter with this ARN. */
export async function activityCard(arn) {
  const { exportButton, content } = trailView(arn, Boolean(await missingRight([SEARCH_RIGHT, "*"])));
  return card("Activity", exportButton, content);
}
