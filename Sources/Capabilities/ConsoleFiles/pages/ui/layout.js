// What pages are put together from.

import { now } from "../api/node.js";
import { session } from "../api/session.js";
import { button } from "./actions.js";
import { fill, h } from "./dom.js";
import { problem } from "./problem.js";

const LIVE_MILLISECONDS = 2_000;

/** Search text may be a secret value, so it stays in memory. Addresses, which browsers store and synchronize, have only a random key for it. */
const searches = new Map();
session.addEventListener("end", ({ detail: { keepsInput } }) => keepsInput || searches.clear());

function keyOfSearch(text) {
  if (!searches.has(text)) searches.set(text, crypto.randomUUID().slice(0, 8));
  return searches.get(text);
}

function queryOf({ q, ...others }) {
  const values = { ...others, search: q && keyOfSearch(q) };
  const text = String(new URLSearchParams(Object.entries(values).filter(([, value]) => value || value === 0))).replaceAll("%2F", "/");
  return text && `?${text}`;
}

/** The last part may be an object, which becomes the query. */
export function address(...parts) {
  const query = parts.at(-1)?.constructor === Object ? parts.pop() : {};
  return `#/${parts.map(encodeURIComponent).join("/")}${queryOf(query)}`;
}

/** The query of the present address. `q` is the search text. */
export function asked() {
  const { search, ...query } = Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, "")));
  const [q] = [...searches].find(([, key]) => key === search) ?? [];
  return q ? { ...query, q } : query;
}

/** Replaces the query, without a new page or an entry in the history. */
export const keepInAddress = (query) => history.replaceState(null, "", (location.hash.split("?")[0] || "#/") + queryOf(query));

export const link = (text, ...parts) => h("a", { href: address(...parts) }, text);
export const badge = (text, tone = "") => h(`span.badge.${tone}`, text);
export const quiet = (...text) => h("p.quiet", text);
export const rowActions = (...buttons) => h(".row.end", buttons);
export const count = (number, noun) => `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;

const MOMENT = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });
const DAY = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeZone: "UTC" });

/** `when`: seconds since 1970, or ISO 8601. Shown in the browser's time zone. */
export function time(when, format = MOMENT) {
  if (!when) return undefined;
  const date = new Date(typeof when === "number" ? when * 1000 : when);
  return h("time", { datetime: date.toISOString(), title: date.toISOString() }, format.format(date));
}

export const day = (when) => time(when, DAY);

const RELATIVE = new Intl.RelativeTimeFormat("en");
const UNITS = Object.entries({ year: 365 * 86_400, month: 30 * 86_400, day: 86_400, hour: 3_600, minute: 60 });

function distance(date) {
  const seconds = (date - now()) / 1000;
  // "45 days" says more than "2 months".
  const [unit, length] = UNITS.find(([name, size]) => Math.abs(seconds) >= (name === "minute" ? 1 : 2) * size) ?? [];
  if (!unit) return seconds > 2 ? "in under a minute" : "just now";
  return RELATIVE.format(Math.round(seconds / length), unit);
}

/** "3 hours ago", "in 5 days". */
export const ago = (when) => time(when, { format: distance });

export function heading(title, { above, below, actions } = {}) {
  return h(".heading.row.spread", h("div", above && h("p", above), h("h1", { tabindex: -1 }, title), below && quiet(below)), h(".row", actions));
}

export const card = (title, actions, ...content) => h("section.card.stack", h(".row.spread", h("h2", title), h(".row", actions)), content);

export const fold = (title, ...content) => h("details", h("summary", title), h(".stack", content));

/** `links`: by name. */
export function tabs(label, links, current) {
  links[current]?.setAttribute("aria-current", "page");
  return h("nav.tabs", { "aria-label": label }, Object.values(links));
}

/** `entries`: values by label. Absent ones are left out. */
export function facts(entries) {
  return h("dl.facts", Object.entries(entries).map(([label, value]) => value && h("div", h("dt", label), h("dd", value))));
}

/** `columns`: by title, what makes a row's cell. The title "Actions" is only heard. */
export function table(rows, columns, whenEmpty) {
  if (!rows.length) return quiet(whenEmpty);
  const titles = Object.keys(columns);
  const head = titles.map((title) => h("th", { scope: "col" }, title === "Actions" ? h("span.unseen", title) : title));
  const cells = (row) => titles.map((title) => h("td", { "data-label": title !== "Actions" && title }, columns[title](row)));
  return h("table", h("thead", h("tr", head)), h("tbody", rows.map((row) => h("tr", cells(row)))));
}

/** One page of a list at a time. `load` takes where a page begins, and gives its `content` and where the `next` begins. */
export async function paged(load) {
  const element = h(".stack");
  async function show(starts) {
    const { content, next } = await load(starts.at(-1));
    const turn = (label, to, disabled) => button(label, () => show(to), { disabled, of: "page" });
    const controls = [turn("Previous", starts.slice(0, -1), !starts.length), turn("Next", [...starts, next], !next)];
    fill(element, Boolean(next || starts.length) && h(".row.end", h("small", `Page ${starts.length + 1}`), controls), content);
  }
  await show([]);
  return element;
}

/** The same for a list that is at hand. */
export function inPages(rows, size, draw) {
  return paged(async (start = 0) => ({ content: await draw(rows.slice(start, start + size)), next: start + size < rows.length && start + size }));
}

/**
 * Draws what `load` gives, and again every few seconds while `goesOn` says so and somebody can see it.
 * After a failure the last state stays, with nothing green in it.
 */
export async function live(load, draw, goesOn) {
  let [data, loadedAt] = [await load(), now()];
  const element = h(".stack", draw(data));

  async function redraw() {
    try {
      [data, loadedAt] = [await load(), now()];
      return draw(data);
    } catch (error) {
      const old = h("div", draw(data));
      for (const good of old.querySelectorAll(".good")) good.classList.remove("good");
      return [problem(error), h("h2", "As it was on ", time(loadedAt / 1000)), ...old.childNodes];
    }
  }

  async function update() {
    if (!element.isConnected) return;
    // A button that is replaced while it is down loses its click.
    const isWatched = () => !document.hidden && !document.querySelector("dialog, button:active");
    if (goesOn(data) && isWatched()) {
      const fresh = h("div", await redraw());
      if (isWatched() && fresh.textContent !== element.textContent) fill(element, ...fresh.childNodes);
    }
    setTimeout(update, LIVE_MILLISECONDS);
  }

  setTimeout(update, LIVE_MILLISECONDS);
  return element;
}
