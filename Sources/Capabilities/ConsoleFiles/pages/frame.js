// The application shell around every page, and the router that maps URLs to pages.

import { reachNode } from "./api/client.js";
import { forgetRights, rightsKnown } from "./api/rights.js";
import { ownAccount, session, signOut } from "./api/session.js";
import { isShared } from "./api/store.js";
import { outageNotice } from "./cluster/outage.js";
import * as drafts from "./drafts.js";
import { offeredDestinations } from "./navigation.js";
import { waitingRequests } from "./requests/waiting.js";
import { button } from "./ui/actions.js";
import { callerName } from "./ui/callers.js";
import { brand, fill, h, windowTitle } from "./ui/dom.js";
import { icon } from "./ui/icons.js";
import { address, count, heading, link } from "./ui/layout.js";
import { problem, setRequestHandler } from "./ui/problem.js";
import { say, toast } from "./ui/toast.js";

/**
 * Maps the first URL segment to the menu entry, the module, and its page function, which receives the remaining
 * segments.
 */
const PAGES = new Map([
  ["overview", ["overview", "overview/overview.js", "overviewPage"]],
  ["secrets", ["secrets", "secrets/list.js", "listPage"]],
  ["new", ["secrets", "secrets/create.js", "createPage"]],
  ["environments", ["environments", "environments/environments.js", "environmentsPage"]],
  ["compare", ["environments", "environments/environments.js", "comparePage"]],
  ["parameters", ["parameters", "parameters/parameters.js", "parametersPage"]],
  ["rotation", ["rotation", "rotation/rotations.js", "rotationsPage"]],
  ["access", ["access", "access/lists.js", "accessPage"]],
  ["requests", ["requests", "requests/requests.js", "requestsPage"]],
  ["audit", ["audit", "audit/audit.js", "auditPage"]],
  ["keys", ["keys", "keys/keys.js", "keysPage"]],
  ["cluster", ["cluster", "cluster/cluster.js", "clusterPage"]],
]);

/** The modules that the home page loads. It needs only the stylesheets in index.html. */
const HOME_MODULES = ["overview/overview.js", "audit/recent.js", "requests/names.js"];
/** The other pages use each other's components, so their stylesheets load together. */
const STYLESHEETS = ["access/access", "audit/audit", "cluster/cluster", "environments/environments", "parameters/parameters", "rotation/rotation", "secrets/list", "secrets/secret"];

const main = h("main.stack");
const outage = h("aside.outage", { "aria-label": "State of the cluster", "aria-live": "polite" });
const menuEntry = (title, area, iconName) => link([icon(iconName), title], area);
const menu = {
  overview: menuEntry("Home", "overview", "home"),
  secrets: menuEntry("Secrets", "secrets", "folder"),
  environments: menuEntry("Environments", "environments", "columns"),
  parameters: menuEntry("Parameters", "parameters", "sliders"),
  rotation: menuEntry("Rotation", "rotation", "rotates"),
  access: menuEntry("Access", "access", "people"),
  requests: menuEntry("Requests", "requests", "inbox"),
  audit: menuEntry("Audit", "audit", "record"),
  keys: menuEntry("Keys", "keys", "key"),
  cluster: menuEntry("Cluster", "cluster", "servers"),
};
const MENU_GROUPS = {
  Applications: [menu.secrets, menu.environments, menu.parameters, menu.rotation],
  Security: [menu.access, menu.requests, menu.audit],
  System: [menu.keys, menu.cluster],
};
/** Shows and hides the menu in a narrow window. */
const menuToggle = button("Menu", () => foldMenu(menuToggle.ariaExpanded === "true"), { tone: "menu-toggle" });
const foldMenu = (isFolded) => (menuToggle.ariaExpanded = String(!isFolded));
const modules = new Map();
let lastRequest = 0;
let stylesLoaded;

export function open() {
  const who = h("div", callerName(session.arn), h("small", `Account ${ownAccount()}`, !isShared && " · only until you reload"));
  const skip = button("Skip to content", () => main.querySelector("h1")?.focus(), { tone: "skip" });
  const finder = button("Find anything", find, { tone: "finder", "aria-keyshortcuts": "/ Control+K" });
  const cluster = h(".cluster-name", h("strong", location.host), h("small", session.region));
  const group = ([title, entries]) => h("div", { role: "group", "aria-label": title }, h("small", { "aria-hidden": "true" }, title), entries);
  const navigation = h("nav.menu", { "aria-label": "Main" }, menu.overview, Object.entries(MENU_GROUPS).map(group));
  const top = h("header.top", skip, brand(), cluster, menuToggle, finder, navigation, h(".who", who, button("Sign out", signOut)));
  top.onclick = ({ target }) => target.closest("a, .finder") && foldMenu(true);
  foldMenu(true);
  drawRequestCount(0);
  for (const entry of Object.values(menu)) entry.hidden = true;
  document.body.replaceChildren(top, outage, main, toast);
  fill(outage, outageNotice());
  drafts.resume();
  return show();
}

/** Clears the page when the session ends. Returns whether unsaved input is kept. */
export function close(keepsInput) {
  lastRequest++;
  const isKept = drafts.suspend(main, keepsInput);
  main.ariaBusy = null;
  fill(toast);
  fill(main);
  return isKept;
}

const loadStylesheet = (name) => new Promise((onload, onerror) => document.head.append(h("link", { rel: "stylesheet", href: `/console/${name}.css`, onload, onerror })));

/**
 * Imports a module and waits for its stylesheets. Browsers never retry a failed import, so this first checks that the
 * node is reachable.
 */
export async function load(file) {
  if (modules.has(file)) return modules.get(file);
  await reachNode();
  try {
    const styles = !HOME_MODULES.includes(file) && (stylesLoaded ??= Promise.all(STYLESHEETS.map(loadStylesheet)));
    const [module] = await Promise.all([import(`./${file}`), styles]);
    return modules.set(file, module).get(file);
  } catch (cause) {
    throw new Error("A part of the console did not load. The node may have been upgraded. Reload the page.", { cause });
  }
}

const find = async () => (await load("secrets/quick-search.js")).openSearch();

async function build(area, parts) {
  try {
    if (!PAGES.has(area)) throw new Error("There is no page at this address. Choose one in the menu.");
    if (area === "secrets" && parts[0]) return await (await load("secrets/secret.js")).secretPage(parts.map(decodeURIComponent));
    const [, file, name] = PAGES.get(area);
    return await (await load(file))[name](...parts.map(decodeURIComponent));
  } catch (error) {
    return [heading("This page cannot be shown"), problem(error), button("Try again", error.cause ? () => location.reload() : show)];
  }
}

/** Shows the menu entries that have an offered destination, and links each to its first one. */
function drawMenu(offered) {
  for (const [area, entry] of Object.entries(menu)) {
    const first = offered.find(({ path }) => path[0] === area);
    entry.hidden = !first;
    if (first) entry.href = address(...first.path);
  }
}

/** Shows on the menu how many requests wait for the caller's answer. */
function drawRequestCount(number) {
  for (const entry of [menu.requests, menuToggle]) {
    entry.ariaDescription = number ? `${count(number, "request")} to answer` : null;
    if (number) entry.dataset.count = number;
    else delete entry.dataset.count;
  }
}

const segments = () => location.hash.slice(2).split("?")[0].split("/");
const discard = () => show({ discardsInput: true });

/**
 * Renders the page for the current URL. The old page stays until the new one is complete, to avoid flicker; the user
 * may type in it meanwhile.
 */
async function show({ discardsInput } = {}) {
  if (!session.arn) return;
  const request = ++lastRequest;
  main.ariaBusy = "true";
  forgetRights();
  const rights = offeredDestinations();
  if (session.isPerson) waitingRequests().then((waiting) => request === lastRequest && drawRequestCount(waiting.filter(({ CanApprove }) => CanApprove).length));
  if (!segments()[0]) history.replaceState(null, "", address("overview"));
  const [area, ...parts] = segments();
  const content = drafts.pageAt(location.hash, discard) ?? (await build(area, parts));
  const [offered] = await Promise.all([rights, rightsKnown()]);
  if (request !== lastRequest) return;
  main.ariaBusy = null;
  // An unreachable node reports no missing permissions, so the menu stays as it was.
  if (!session.outage?.isSilent || menu.secrets.hidden) drawMenu(offered);
  if (!discardsInput && drafts.holdPage(main, discard)) return;

  drafts.turnPage(main, location.hash);
  fill(main, content);
  for (const [name, each] of Object.entries(menu)) each.ariaCurrent = name === PAGES.get(area)?.[0] ? "page" : null;
  const title = main.querySelector("h1");
  const text = windowTitle(title.textContent, session.region);
  if (document.title === text) return;
  document.title = text;
  scrollTo(0, 0);
  title.focus();
}

setRequestHandler(async (name, right) => (await load("requests/request-form.js")).requestRefused(name, right));
addEventListener("refresh", () => drafts.holdPage(main, discard) || show());
addEventListener("hashchange", ({ oldURL }) => {
  drafts.leave(new URL(oldURL).hash);
  show();
});
addEventListener("keydown", (event) => {
  const isSlash = event.key === "/" && !event.target.matches("input:not([type=checkbox], [type=radio]), textarea, select");
  const isShortcut = event.key?.toLowerCase() === "k" && (event.ctrlKey || event.metaKey) && !event.shiftKey && !event.altKey;
  if (!session.arn || !(isSlash || isShortcut) || document.querySelector("dialog[open]")) return;
  event.preventDefault();
  document.querySelector(".finder").click();
});
session.addEventListener("outage", () => {
  fill(outage, outageNotice());
  // Reload after an outage, so that stale data does not outlast its warning, unless the page has unsaved input.
  if (!session.outage && !drafts.isTypedIn(main)) show();
});
session.addEventListener("idle", ({ detail: isNear }) => say(isNear && "You will be signed out in two minutes. Press any key to stay."));
