// Shows matching records over time, as a bar chart and as a table.

import { button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { rowActions, table } from "../ui/layout.js";

const number = (value) => value.toLocaleString("en");

function formatFor({ length }, start) {
  const hasWholeDays = length >= 86_400_000 && new Date(start).setHours(0, 0, 0) === start;
  const clock = { hour: "2-digit", minute: "2-digit", second: length < 60_000 ? "2-digit" : undefined };
  return new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", ...(hasWholeDays ? { year: "numeric" } : clock) });
}

function part(selector, share, ...children) {
  const element = h(selector, children);
  element.style.height = `${share * 100}%`;
  return element;
}

/** Returns up to four axis labels, each at the start of a bar. */
function ticks(bars, format) {
  const barsBetween = Math.ceil(bars.length / 4);
  const marked = bars.filter((_, index) => index % barsBetween === 0 && index <= 0.8 * bars.length);
  const element = h(".audit-ticks", marked.map((bar) => h("span", format.format(bar.start))));
  element.style.gridAutoColumns = `${(100 * barsBetween) / bars.length}%`;
  return element;
}

/**
 * Renders the chart. `bars` are `{ start, end, matches, denied, isOpen }`, oldest first. `isOpen` means that counting
 * has not yet reached the bar's start.
 */
export function chart(bars, step, zoom) {
  const format = formatFor(step, bars[0].start);
  const peak = bars.reduce((best, bar) => (bar.matches > best.matches ? bar : best));
  const amount = (bar, name) => (bar.isOpen ? `at least ${number(bar[name])}` : number(bar[name]));

  function column(bar) {
    const counts = bar.isOpen && !bar.matches ? "not counted" : `${amount(bar, "matches")}, denied: ${amount(bar, "denied")}`;
    const denied = bar.denied > 0 && part(".audit-denied", bar.denied / bar.matches);
    const attributes = { title: `From ${format.format(bar.start)}: ${counts}`, onclick: () => zoom(bar.start, bar.end) };
    return h(bar.isOpen ? ".audit-open" : "div", attributes, bar.matches > 0 && part(".audit-bar", bar.matches / peak.matches, denied));
  }

  const key = (kind, label) => h("span", h(`span.audit-key.${kind}`), label);
  const keys = [key("audit-bar", `Matches per ${step.words}`), key("audit-denied", "Denied")];
  if (bars[0].isOpen) keys.push(key("audit-open", "Not fully counted"));
  const label = `Chart of the matches per ${step.words}. The most, ${amount(peak, "matches")}, are from ${format.format(peak.start)}.`;
  const plot = h(
    ".audit-chart",
    { role: "img", "aria-label": label },
    h(".audit-scale", h("span", number(peak.matches)), h("span", "0")),
    h(".audit-bars", bars.map(column)),
    ticks(bars, format),
  );
  const columns = {
    From: (bar) => format.format(bar.start),
    Matches: (bar) => amount(bar, "matches"),
    Denied: (bar) => amount(bar, "denied"),
    Actions: (bar) => rowActions(button("Zoom in", () => zoom(bar.start, bar.end), { of: `on ${format.format(bar.start)}` })),
  };
  const numbers = h("details", h("summary", "Show as a table"), table(bars.filter((bar) => bar.matches > 0).reverse(), columns));
  return [plot, h(".audit-foot", h(".row.audit-keys", keys), numbers)];
}
