// Protects unsaved input, and keys that are shown only once, from Back, Escape and the end of a session.
//
// Elements with such content have the attribute `data-unsaved`. They are kept in memory, detached from the page, and
// restored only for the same user.

import { IDLE_LIMIT, session } from "./api/session.js";
import { button, say } from "./ui/actions.js";
import { h, notice } from "./ui/dom.js";

const UNSAVED = "[data-unsaved]";
/** The elements of pages that were left with unsaved input, by URL hash. */
const pages = new Map();
let dialogs = [];
/**
 * The ARN of the user who owns the drafts, the URL hash of the displayed page, and the timer that discards the drafts
 * if no new session begins.
 */
let owner, shownAt, timer;
let isLeaving = false;

export const isTypedIn = (element) => element.matches(UNSAVED) || Boolean(element.querySelector(UNSAVED));
const openDialogs = () => [...document.querySelectorAll("dialog[open]")];

/** Drops drafts that have no unsaved input left, since a form's save can complete after its page was left. */
function dropSaved() {
  for (const [address, elements] of pages) if (!elements.some(isTypedIn)) pages.delete(address);
}

function keep(main, address) {
  dispatchEvent(new Event("conceal"));
  if (isTypedIn(main)) pages.set(address, [...main.children].filter((child) => !child.matches(".draft")));
}

/** Call when the URL has changed but the old page, at `address`, is still displayed. */
export function leave(address) {
  if (!isLeaving) shownAt = address;
  isLeaving = true;
  for (const dialog of openDialogs()) if (!isTypedIn(dialog)) dialog.close();
}

/** Call just before the page at `address` replaces the one in `main`. */
export function turnPage(main, address) {
  if (isLeaving) keep(main, shownAt);
  pages.delete(address);
  isLeaving = false;
}

function draftNotice(rebuild) {
  const text = "What you typed is not saved yet, and the rest of the page may be out of date.";
  const element = notice("", "This page is as you left it.", h(".row", text, button("Discard it", rebuild)));
  element.classList.add("draft");
  return element;
}

/**
 * Call when the page is due to be rebuilt. Returns true, and shows a notice, if the page must stay because it has
 * unsaved input.
 */
export function holdPage(main, rebuild) {
  if (isLeaving || !isTypedIn(main)) return false;
  if (!main.querySelector(".draft")) main.firstChild.after(draftNotice(rebuild));
  return true;
}

/** Returns the draft page for this address, or undefined if there is none. */
export function pageAt(address, rebuild) {
  const main = document.querySelector("main");
  if (isLeaving) keep(main, shownAt);
  dropSaved();
  if (!pages.has(address)) return undefined;
  const [top, ...rest] = pages.get(address);
  return [top, draftNotice(rebuild), rest];
}

/** Returns the URL hash of a draft page that has an element matching `selector`, if there is one. */
export const draftAddress = (selector) => [...pages].find(([, elements]) => elements.some((each) => each.matches(selector)))?.[0];

function dropAll() {
  pages.clear();
  dialogs = [];
}

/** Call when the session ends. Returns whether any draft is kept. Drafts are discarded after the idle timeout. */
export function suspend(main, keepsInput) {
  keep(main, isLeaving ? shownAt : location.hash);
  dialogs.push(...openDialogs().filter(isTypedIn));
  isLeaving = false;
  dropSaved();
  if (!keepsInput) dropAll();
  clearTimeout(timer);
  timer = setTimeout(dropAll, IDLE_LIMIT);
  return pages.size + dialogs.length > 0;
}

export function resume() {
  clearTimeout(timer);
  if (owner !== session.arn) dropAll();
  owner = session.arn;
  for (const dialog of dialogs.splice(0)) {
    dialog.removeAttribute("open");
    document.body.appendChild(dialog).showModal();
  }
}

function holdDialog(event) {
  const dialog = openDialogs().at(-1);
  // A phone's Back button sends no key event, and a second press would close the dialog.
  dialog?.setAttribute("closedby", isTypedIn(dialog) ? "none" : "closerequest");
  if (!dialog || !isTypedIn(dialog)) return;
  event.preventDefault();
  say(dialog.dataset.unsaved || "What you typed is not saved yet. To discard it, close the dialog with its button.");
}

addEventListener("input", ({ target }) => {
  if (!session.arn || target.closest("[role=search]")) return;
  const place = target.closest("form, dialog");
  if (place) place.dataset.unsaved ??= "";
});
// Browsers do not let a page block "cancel" twice in a row, but the Escape keydown can be blocked every time.
addEventListener("keydown", (event) => event.key === "Escape" && holdDialog(event));
addEventListener("cancel", (event) => event.target.matches("dialog") && holdDialog(event), { capture: true });
addEventListener("beforeunload", (event) => {
  dropSaved();
  if (session.arn && (pages.size || isTypedIn(document.body))) event.preventDefault();
});
