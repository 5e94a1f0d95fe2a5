// Fields and forms.

import { fill, h, newID, notice } from "./dom.js";
import { Doubts, Refusal } from "./doubts.js";
import { problem } from "./problem.js";
import { guarded } from "./rights.js";

// Disables browser assistance: browsers store autocomplete data on disk, and some send spell-checked text to remote
// services.
const PRIVATE = { autocomplete: "off", spellcheck: "false", autocapitalize: "off", autocorrect: "off" };

export const input = (attributes) => h("input", { ...PRIVATE, ...attributes });
export const textarea = (attributes) => h("textarea", { rows: 10, ...PRIVATE, ...attributes });
export const checkbox = (attributes) => h("input", { type: "checkbox", ...attributes });
export const checkField = (label, box) => h("label.check", box, label);
export const submitButton = (label, tone = "", needs) => guarded(h(`button.primary.${tone}`, { type: "submit" }, label), needs);

/** Sets a control's value and fires an input event, as if the user had typed. */
export function typeInto(control, text) {
  control.value = text;
  control.dispatchEvent(new Event("input", { bubbles: true }));
}

/** Restores the line endings of `old` in `typed`, since a text area normalizes them all to LF. */
export function withLineEnds(typed, old = "") {
  const [lines, oldLines, ends] = [typed.split("\n"), old.split(/\r\n?|\n/), old.match(/\r\n?|\n/g) ?? []];
  const usual = ends.includes("\r\n") ? "\r\n" : "\n";
  const endOf = (line, index) => ends[lines.length === oldLines.length ? index : oldLines.indexOf(line)] ?? usual;
  return lines.map((line, index) => (index < lines.length - 1 ? line + endOf(line, index) : line)).join("");
}

/** `options` maps values to labels. */
export function select(options, attributes = {}) {
  return h("select", attributes, Object.entries(options).map(([value, label]) => h("option", { value }, label)));
}

export function field(label, control, hint) {
  control.id = newID();
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  return h(".field.stack", h("label", { for: control.id }, label), control, hint && h("small", { id: `${control.id}-hint` }, hint));
}

/**
 * Attaches a suggestion list to an input, filled when the promise `texts` resolves. Errors are ignored, since the user
 * can still type a value.
 */
export function suggestions(control, texts) {
  const list = h("datalist", { id: newID() });
  control.setAttribute("list", list.id);
  texts.then((found) => fill(list, found.map((value) => h("option", { value }))), () => {});
  return list;
}

/**
 * Runs `work` unless the element is already busy. The element is not disabled meanwhile, since it would lose the focus.
 */
export async function once(element, work, onError) {
  if (element.ariaBusy) return;
  element.ariaBusy = "true";
  try {
    await work();
  } catch (error) {
    onError(error);
  } finally {
    element.ariaBusy = null;
  }
}

/**
 * Creates a form. Errors thrown by `submit` are shown below the buttons, and the input is preserved. `submit` receives a
 * new `Doubts`. Only the button of their refusal waives them, for one attempt.
 */
export function form(content, buttons, submit) {
  const alert = h("div", { role: "alert" });
  const element = h("form.stack", content, h(".row.buttons", buttons), alert);
  let waived;
  async function send() {
    await submit(new Doubts(waived));
    delete element.dataset.unsaved;
  }
  function refusalNotice({ lines }) {
    const waive = () => {
      waived = lines;
      element.requestSubmit();
      waived = undefined;
    };
    const waiver = h(".row", h("button", { type: "button", onclick: waive }, "Continue anyway"));
    return notice("bad", "Nothing was saved. Correct this, or continue with it as it is.", lines.map((line) => h("p", line)), waiver);
  }
  element.onsubmit = (event) => {
    event.preventDefault();
    fill(alert);
    once(element, send, (error) => {
      fill(alert, error instanceof Refusal ? refusalNotice(error) : problem(error));
      alert.scrollIntoView({ block: "nearest" });
    });
  };
  return element;
}
