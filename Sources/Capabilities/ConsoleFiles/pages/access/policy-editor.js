// The policy editor: a transparent text area on top of a syntax-highlighted copy of its text.

import { fill, h } from "../ui/dom.js";
import { field, textarea } from "../ui/forms.js";
import { isSpace, lineAt, parse, tokens } from "./json.js";
import { statementForm } from "./policy-form.js";
import { readable, refusedLine, withStatements } from "./policy-text.js";

/** Delay before the syntax check, since the text is invalid most of the time while the user types. */
const PAUSE_MILLISECONDS = 600;

function colourOf({ raw }, following) {
  if (!raw.startsWith('"')) return /^[\w-]/.test(raw) ? "literal" : "";
  if (following?.raw === ":") return "name";
  return raw === '"Deny"' ? "deny" : "string";
}

/** Highlights each line separately, which works because only white space tokens can contain a line break. */
function colouredLines(text) {
  return text.split("\n").map((line) => {
    const parts = tokens(line);
    const following = (index) => parts.slice(index + 1, index + 3).find((part) => !isSpace(part));
    return h("span.line", parts.map((part, index) => (isSpace(part) ? part.raw : h(`span.${colourOf(part, following(index))}`, part.raw))));
  });
}

export const policyView = (text) => h("pre.policy", colouredLines(readable(text)));

/**
 * Creates a policy editor. `use` is "identity", "trust" or "resource", and adds a form with common statements for that
 * kind of policy.
 *
 * `read` returns the JSON text, or an empty string. `send` passes that text to an API call and, if the call rejects it,
 * marks the offending line.
 */
export function policyEditor(label, text = "", { use, hint } = {}) {
  const area = textarea({ rows: 6, value: readable(text), placeholder: "No statements yet." });
  const copy = h("pre.policy", { "aria-hidden": "true" });
  const textField = field(label, area, hint);
  const note = h("p.policy-fault", { id: `${area.id}-fault`, "aria-live": "polite" });
  const frame = h(".policy-editor");
  const builder = use && statementForm(use, add, { isOpen: !text && use !== "resource" });
  let timer;

  area.replaceWith(frame, note);
  frame.append(h("div", copy, area));
  area.setAttribute("aria-describedby", `${note.id} ${area.getAttribute("aria-describedby") ?? ""}`.trim());
  area.oninput = () => {
    draw();
    timer = setTimeout(() => {
      const fault = syntaxFault();
      if (fault) mark(fault.line, `Line ${fault.line}: ${fault.message}`);
    }, PAUSE_MILLISECONDS);
  };

  function draw() {
    fill(copy, colouredLines(area.value));
    mark();
  }

  function mark(line, message) {
    clearTimeout(timer);
    [...copy.children].forEach((each, index) => each.classList.toggle("faulty", index + 1 === line));
    area.ariaInvalid = line ? "true" : null;
    fill(note, message);
  }

  function syntaxFault() {
    try {
      if (area.value.trim()) parse(area.value);
    } catch (error) {
      return { line: lineAt(area.value, error.at), message: error.message };
    }
  }

  /** Marks a line, moves the caret to it, and returns the error for the form to show. */
  function faultAt(line, message) {
    mark(line);
    const start = area.value.split("\n").slice(0, line - 1).reduce((offset, each) => offset + each.length + 1, 0);
    area.setSelectionRange(start, start);
    copy.children[line - 1]?.scrollIntoView({ block: "nearest" });
    return new Error(/\bLine \d/.test(message) ? message : `Line ${line}: ${message}`);
  }

  /**
   * Returns the text, or throws on a syntax error. The text is not trimmed, so the node's line numbers match the
   * editor's.
   */
  function checkedText() {
    const fault = syntaxFault();
    if (fault) throw faultAt(fault.line, `The policy is not JSON. Line ${fault.line}: ${fault.message}`);
    return area.value.trim() && area.value;
  }

  function read() {
    builder?.requireAdded();
    return checkedText();
  }

  function add(statements) {
    area.value = withStatements(checkedText(), statements);
    area.dispatchEvent(new Event("input", { bubbles: true }));
    frame.scrollTop = frame.scrollHeight;
  }

  async function send(call) {
    const sent = area.value;
    const policy = read();
    try {
      return await call(policy);
    } catch (error) {
      const line = policy && area.value === sent && error.code !== "AccessDenied" && refusedLine(policy, error.message);
      throw line ? faultAt(line, error.message) : error;
    }
  }

  draw();
  return { element: h(".stack", builder?.element, textField), read, send };
}
