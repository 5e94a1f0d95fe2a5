// Building blocks for pages: URLs, times, cards, tables and paging.

import { now } from "../api/node.js";
import { session } from "../api/session.js";
import { button } from "./actions.js";
import { breakable, fill, h } from "./dom.js";
import { problem } from "./problem.js";

const LIVE_MILLISECONDS = 2_000;

/**
 * Maps search texts to random keys. A search text may be a secret value, so it stays in memory; URLs, which browsers
 * store and sync, contain only the key.
 */
const searches = new Map();
session.addEventListener("end", ({ detail: { keepsInput } }) => keepsInput || searches.clear());

function keyOfSearch(text) {
  if (!searches.has(text)) searches.set(text, crypto.randomUUID().slice(0, 8));
  return searches.get(text);
}

/** The start of each kind of token, and its secret. The node has the same rule in TokenText.swift. */
const TOKENS = [
  /(conclave-app-v\d+\.\w{16,})\.[\w+/%-]+(\.[\w+/%-]+)*/gi,
  /(conclave-(?:join|region|setup)-v\d+)\.[\w-]{16}[\w+/%-]*(\.[\w+/%-]+)*/gi,
  /(conclave-share-v\d+)(-[a-z\d]{4}){4}[\w-]*/gi,
];

/** Cuts an application token after its key ID, and Conclave's other tokens after their version. */
export const redactTokens = (text) => TOKENS.reduce((rest, token) => rest.replace(token, "$1..."), String(text));

function queryOf({ q, ...others }) {
  const values = Object.entries({ ...others, search: q && keyOfSearch(q) }).filter(([, value]) => value || value === 0);
  const text = String(new URLSearchParams(values.map(([name, value]) => [name, redactTokens(value)]))).replaceAll("%2F", "/");
  return text && `?${text}`;
}

/** Builds a URL hash from path segments. If the last argument is an object, it becomes the query string. Tokens are cut. */
export function address(...parts) {
  const query = parts.at(-1)?.constructor === Object ? parts.pop() : {};
  return `#/${parts.map((part) => encodeURIComponent(redactTokens(part))).join("/")}${queryOf(query)}`;
}

/** Returns the current URL's query parameters. `q` is the search text. */
export function asked() {
  const { search, ...query } = Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, "")));
  const [q] = [...searches].find(([, key]) => key === search) ?? [];
  return q ? { ...query, q } : query;
}

/** Replaces the URL's query without navigating or adding a history entry. */
export const keepInAddress = (query) => history.replaceState(null, "", (location.hash.split("?")[0] || "#/") + queryOf(query));

export const link = (text, ...parts) => h("a", { href: address(...parts) }, breakable(text));
export const badge = (text, tone = "") => h(`span.badge.${tone}`, text);
export const quiet = (...text) => h("p.quiet", text);
export const rowActions = (...buttons) => h(".row.end", buttons);
export const count = (number, noun) => `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;

const MOMENT = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });
const DAY = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeZone: "UTC" });

/** Renders a time, by default in the browser's time zone. `when` is seconds since 1970, or an ISO 8601 string. */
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
  // Use a larger unit only from two of it upwards: "45 days" is more informative than "2 months".
  const [unit, length] = UNITS.find(([name, size]) => Math.abs(seconds) >= (name === "minute" ? 1 : 2) * size) ?? [];
  if (!unit) return seconds > 2 ? "in under a minute" : "just now";
  return RELATIVE.format(Math.round(seconds / length), unit);
}

/** Renders a relative time, such as "3 hours ago" or "in 5 days". */
export const ago = (when) => time(when, { format: distance });

export function heading(title, { above, below, actions } = {}) {
  return h(".heading.row.spread", h("div", above && h("p", above), h("h1", { tabindex: -1 }, breakable(title)), below && quiet(below)), h(".row", actions));
}

export const card = (title, actions, ...content) => h("section.card.stack", h(".row.spread", h("h2", title), h(".row", actions)), content);

export const fold = (title, ...content) => h("details", h("summary", title), h(".stack", content));

/** Renders a tab bar. `links` maps tab names to links. */
export function tabs(label, links, current) {
  links[current]?.setAttribute("aria-current", "page");
  return h("nav.tabs", { "aria-label": label }, Object.values(links));
}

/** Renders a definition list. `entries` maps labels to values; absent values are omitted. */
export function facts(entries) {
  return h("dl.facts", Object.entries(entries).map(([label, value]) => value && h("div", h("dt", label), h("dd", value))));
}

/**
 * Renders a table. `columns` maps titles to functions that render a row's cell. The title "Actions" is exposed only to
 * screen readers.
 */
export function table(rows, columns, whenEmpty) {
  if (!rows.length) return quiet(whenEmpty);
  const titles = Object.keys(columns);
  const head = titles.map((title) => h("th", { scope: "col", "data-label": title }, title === "Actions" ? h("span.unseen", title) : title));
  const cells = (row) => titles.map((title) => h("td", { "data-label": title !== "Actions" && title }, columns[title](row)));
  return h("table", h("thead", h("tr", head)), h("tbody", rows.map((row) => h("tr", cells(row)))));
}

/**
 * Renders a list one page at a time. `load` takes a page's cursor, and returns the page's `content` and the `next`
 * cursor.
 */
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

/** Like `paged`, for rows that are already loaded. */
export function inPages(rows, size, draw) {
  return paged(async (start = 0) => ({ content: await draw(rows.slice(start, start + size)), next: start + size < rows.length && start + size }));
}

/**
 * Renders the result of `load`, and refreshes it every few seconds while `goesOn` returns true and the page is visible.
 * After a failure the last state stays on screen, without its green styling.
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
    // Do not redraw while a button is pressed, since replacing it would lose the click.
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
