// The form that adds common statements to a policy.

import { button, say } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, input, select } from "../ui/forms.js";
import { problem } from "../ui/problem.js";
import { lateSuggestions } from "./names.js";
import { CASES } from "./policy-cases.js";

function part({ label, hint, form = /./, suggest, isFlag }) {
  if (isFlag) {
    const box = checkbox();
    return { element: checkField(label, box), read: () => box.checked };
  }
  const control = input();
  function read() {
    if (!form.test(control.value.trim())) throw new Error(`Check the field “${label}”. ${hint}`);
    return control.value.trim();
  }
  return { element: [field(label, control, hint), suggest && lateSuggestions(control, suggest)], control, read };
}

/**
 * Creates the form. `add` receives the new statements. The returned `requireAdded` throws if the form has input that
 * has not been added to the policy yet.
 */
export function statementForm(use, add, { isOpen }) {
  const cases = CASES[use];
  const choice = select(Object.fromEntries(cases.map(({ title }, index) => [index, title])));
  const [fields, alert] = [h(".stack"), h("div", { role: "alert" })];
  let parts;

  function draw() {
    parts = cases[choice.value].fields.map(part);
    fill(fields, parts.map(({ element }) => element));
    fill(alert);
  }

  const adder = button("Add to the policy", async () => {
    try {
      add(await cases[choice.value].build(...parts.map(({ read }) => read())));
      draw();
      say("Added to the policy, which is not saved yet.");
    } catch (error) {
      fill(alert, problem(error));
    }
  });

  // Intercept Enter, which would otherwise submit the enclosing form.
  fields.onkeydown = (event) => {
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault();
    adder.click();
  };
  choice.onchange = draw;
  draw();
  const content = h(".stack", field(use === "trust" ? "Whom to trust" : "Statement", choice), fields, adder, alert);
  const element = h("details.statement-form", { open: isOpen }, h("summary", "Add a common statement"), content);

  function requireAdded() {
    if (!parts.some(({ control }) => control?.value.trim())) return;
    element.open = true;
    throw new Error("The statement in the form is not in the policy yet. Press “Add to the policy”, or clear its fields.");
  }

  return { element, requireAdded };
}
