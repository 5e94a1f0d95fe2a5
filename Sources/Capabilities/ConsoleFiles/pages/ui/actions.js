// Buttons, and the dialogs and messages that they trigger.

import { session } from "../api/session.js";
import { breakable, h, newID } from "./dom.js";
import { form, once, submitButton } from "./forms.js";
import { problem } from "./problem.js";
import { guarded } from "./rights.js";
import { say } from "./toast.js";

export { say };

/**
 * Creates a button. `of` names its target, so that screen readers can distinguish buttons with the same label. `needs`
 * lists the permissions without which it is hidden. Errors thrown by `action` are shown in a dialog.
 */
export function button(label, action, { tone = "", of, needs, ...attributes } = {}) {
  const element = h(`button.${tone}`, { type: "button", "aria-label": of && `${label} ${of}`, ...attributes }, label);
  element.onclick = () => once(element, action, (error) => element.isConnected && tell(label, problem(error)));
  return guarded(element, needs);
}

/** Creates a group of toggle buttons, of which exactly one is pressed. `choose` may throw to reject a switch. */
export function switcher(label, names, chosen, choose) {
  const mark = (name) => buttons.forEach((each) => (each.ariaPressed = String(each.textContent === name)));
  const press = (name) => {
    choose(name);
    mark(name);
  };
  const buttons = names.map((name) => button(name, () => press(name)));
  press(chosen);
  return h(".row", { role: "group", "aria-label": label }, buttons);
}

/** Creates a button that appears only on a phone, where it shows and hides the elements after it. */
export function optionsToggle(label, isOpen) {
  const toggle = () => (element.ariaExpanded = String(element.ariaExpanded !== "true"));
  const element = button(label, toggle, { tone: "options", "aria-expanded": String(Boolean(isOpen)) });
  return element;
}

/** Opens a modal dialog. `build` receives a function that closes it, and returns the content. */
export function openDialog(title, build) {
  const id = newID();
  const dialog = h("dialog", { "aria-labelledby": id, onclose: () => dialog.remove() });
  dialog.append(h(".stack", h("h2", { id }, breakable(title)), build(() => dialog.close())));
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export function tell(title, ...content) {
  return openDialog(title, (close) => [content, h(".row.buttons", button("Close", close))]);
}

/** Shows a key or token that cannot be retrieved again. Only the Close button closes the dialog. */
export function showOnce(title, ...content) {
  const dialog = tell(title, content);
  dialog.dataset.unsaved = "Nobody can see this again. Copy it, then choose Close.";
  return dialog;
}

/**
 * Runs `change`. If it fails after `element`, which would show the error, has left the page, shows the error in a new
 * dialog.
 */
async function reported(change, element, title) {
  try {
    await change();
  } catch (error) {
    if (!element.isConnected && session.arn) tell(title, problem(error));
    throw error;
  }
}

/**
 * Opens a confirmation dialog. `change` receives the form's `Doubts`. When it succeeds, the dialog closes and the message
 * `done` is shown.
 */
export function ask({ title, content, label = "Save", tone, needs, change, done, next }) {
  const dialog = openDialog(title, (close) =>
    form(content, [submitButton(label, tone, needs), button("Cancel", close, { autofocus: tone === "bad" })], async (doubts) => {
      await reported(() => change(doubts), dialog, title);
      close();
      changed(done, next?.());
    }),
  );
  return dialog;
}

/** Creates a button for a change that needs no confirmation. */
export function changeButton(label, change, done, options) {
  const element = button(label, () => reported(change, element, element.ariaLabel ?? label).then(() => changed(done)), options);
  return element;
}

/** Shows a success message, then refreshes the page or navigates to `address`. */
export function changed(message, address) {
  for (const saved of document.querySelectorAll("[data-unsaved]:not(dialog):is([aria-busy], :has([aria-busy]))")) delete saved.dataset.unsaved;
  say(message);
  if (address) location.hash = address;
  else dispatchEvent(new Event("refresh"));
}

/**
 * Copies to the clipboard. `text` may be a promise, since Safari allows a clipboard write only if it starts during the
 * click.
 */
export async function copy(text) {
  const blob = Promise.resolve(text).then((value) => new Blob([value], { type: "text/plain" }));
  const written = navigator.clipboard.write([new ClipboardItem({ "text/plain": blob })]).then(() => true, () => false);
  await blob;
  if (!(await written)) throw new Error("The browser does not let this page use the clipboard. Allow it in the site's settings.");
  say("Copied.");
}

/** A browser would otherwise break a line between the hyphens of an option such as --node. */
const withWholeOptions = (text) => text.split(/(?<= )(--[\w-]{1,24})/).map((part, index) => (index % 2 ? h("span.whole", part) : part));

export const copyable = (text, of) => h(".copyable", button("Copy", () => copy(text), { of }), h("pre", withWholeOptions(text)));
