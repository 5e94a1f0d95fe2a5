// Labels, each of which names one version of a parameter.

import { ssm } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { field, input, suggestions } from "../ui/forms.js";
import { needs } from "./store.js";

const RULE = "A label has letters, digits and _ . - and does not begin with a digit, aws or ssm.";

/** Renders the labels of `version`, one of `versions`, with buttons to add and remove them. */
export function labelsOf(version, versions) {
  const remover = (label) =>
    button("×", () => remove(version, label), { "aria-label": `Remove label ${label}`, needs: needs(version, "UnlabelParameterVersion") });
  const of = `to version ${version.Version}`;
  const adder = button("Add label", () => add(version, versions), { of, tone: "add-label", needs: needs(version, "LabelParameterVersion") });
  return h(".row", version.Labels.map((label) => h("span.badge.label", label, remover(label))), adder);
}

function add({ Name, Version }, versions) {
  const others = versions.filter((each) => each.Version !== Version);
  const [label, note] = [input({ required: true, maxlength: 100, oninput }), h("p", { role: "status" })];

  function oninput() {
    const holder = others.find((each) => each.Labels.includes(label.value.trim()));
    fill(note, holder && `The label moves here from version ${holder.Version}. Programs that ask for it get version ${Version} from now on.`);
  }

  async function change() {
    const { InvalidLabels } = await ssm("LabelParameterVersion", { Name, ParameterVersion: Version, Labels: [label.value.trim()] });
    if (InvalidLabels.length) throw new Error(`${RULE} Enter another one.`);
  }

  const content = [field("Label", label, RULE), suggestions(label, Promise.resolve(others.flatMap((each) => each.Labels))), note];
  ask({ title: `Label version ${Version}`, content, change, done: "The label is saved." });
}

function remove({ Name, Version }, label) {
  async function change() {
    const { RemovedLabels } = await ssm("UnlabelParameterVersion", { Name, ParameterVersion: Version, Labels: [label] });
    if (RemovedLabels.length) return;
    dispatchEvent(new Event("refresh"));
    throw new Error(`Somebody has taken this label from version ${Version} already. Cancel to see where it is now.`);
  }

  const content = h("p", "Programs that ask for ", h("code", `${Name}:${label}`), " get an error from now on.");
  ask({ title: `Remove the label ${label}?`, content, label: "Remove", tone: "bad", change, done: "The label is removed." });
}
