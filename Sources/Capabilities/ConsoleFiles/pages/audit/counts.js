// Counts matching records per interval. The node counts one page at a time, from newest to oldest.

import { now } from "../api/node.js";
import { button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { quiet, time } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { chart } from "./chart.js";
import { roundPeriod } from "./period.js";
import { searchBy, timeText } from "./search.js";

const INTERVALS_MAX = 2_000;

/**
 * Returns the period for "All time". It starts at the oldest match or, if that is slow to find, at the oldest record.
 * Returns undefined if nothing matches.
 */
async function wholePeriod(search, until) {
  const oldest = (ask) => ask(1, undefined, { order: "oldest", hide_console_lookups: false });
  let page = await oldest(search);
  if (!page.records.length && !page.next) return undefined;
  if (!page.records.length) page = await oldest(searchBy({}));
  if (!page.records.length) throw new Error("The matches of all time cannot be counted now. Choose a shorter period.");
  return roundPeriod(Date.parse(page.records[0].eventTime), until);
}

/**
 * Renders the totals and the chart. `report` receives `{ hidden, gaps, isWhole }` after each page. `zoom` receives a
 * bar's start and end.
 */
export function countsView(search, asked, report, zoom) {
  const [summary, drawing, more] = [h("p", { role: "status" }, "Counting…"), h(".stack"), h(".stack")];
  const element = h(".stack.audit-counts", { "aria-busy": "true" }, summary, drawing, more);
  const [counted, gaps] = [new Map(), []];
  let [hidden, reached] = [0, Infinity];

  async function countPage(period, token) {
    const page = await search(INTERVALS_MAX, token, { since: timeText(period.since), interval_seconds: period.step.length / 1000 });
    for (const { number, matches, denied } of page.intervals) {
      const before = counted.get(number) ?? { matches: 0, denied: 0 };
      counted.set(number, { matches: before.matches + matches, denied: before.denied + denied });
    }
    hidden += page.hidden;
    gaps.push(...page.gaps);
    if (page.reached) reached = Date.parse(page.reached);
    report({ hidden, gaps, isWhole: !page.next });
    draw(period, page.next);
  }

  function draw(period, next) {
    const sum = (name) => [...counted.values()].reduce((total, each) => total + each[name], 0);
    const [matches, denied] = [sum("matches"), sum("denied")];
    const words = `${next || (gaps.length && matches) ? "At least " : ""}${matches.toLocaleString("en")} ${matches === 1 ? "match" : "matches"}`;
    const span = period.until ? ["from ", time(period.since / 1000), " to ", time(period.until / 1000)] : ["since ", time(period.since / 1000)];
    fill(summary, h("strong", words, denied > 0 && `, ${denied.toLocaleString("en")} denied`), " ", h("span.quiet", span));
    fill(drawing, matches > 0 && chart(barsOf(period, next), period.step, zoom));
    const limit = reached < Infinity ? ["Records before ", time(reached / 1000), " are not counted yet."] : "Older records are not counted yet.";
    fill(more, next && h(".row", quiet(limit), button("Count older records", () => countPage(period, next))));
  }

  function barsOf({ since, until, step }, next) {
    // A node whose clock is wrong may have records from the future. They go into the last bar.
    const last = Math.max(Math.ceil(((until ?? now() + 2_000) - since) / step.length) - 1, 0);
    const bars = Array.from({ length: last + 1 }, (_, number) => {
      const start = since + number * step.length;
      return { start, end: Math.min(start + step.length, until ?? Infinity), matches: 0, denied: 0, isOpen: Boolean(next) && start <= reached };
    });
    for (const [number, { matches, denied }] of counted) {
      bars[Math.min(number, last)].matches += matches;
      bars[Math.min(number, last)].denied += denied;
    }
    return bars;
  }

  attempt(async () => {
    const period = asked.step ? asked : await wholePeriod(search, asked.until);
    if (period) await countPage(period);
    else fill(summary, h("strong", "0 matches"));
  }).then((problem) => {
    if (problem) fill(element, quiet("The matches cannot be counted."), problem);
    element.ariaBusy = null;
  });
  return element;
}
