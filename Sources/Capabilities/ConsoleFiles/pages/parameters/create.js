// The form for a new parameter: name, type and value, with all other settings collapsed.

import { ssm } from "../api/services.js";
import { changed } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { Doubts } from "../ui/doubts.js";
import { field, form, input, submitButton } from "../ui/forms.js";
import { address, fold, heading, link } from "../ui/layout.js";
import { pairsEditor } from "../ui/pairs.js";
import { settingsEditor } from "./settings.js";
import { pathOf } from "./store.js";
import { checkedValue, editorFor } from "./value.js";

const NAME_RULE = "letters, digits and _ . -";

function checked(typed) {
  const name = pathOf(typed.trim());
  if (name.endsWith("/")) throw new Error("The name ends with a slash, as a folder does. Add the parameter's own name.");
  if (!/^(\/[\w.-]+)+$/.test(name)) throw new Error(`Enter a name with single slashes between parts of only ${NAME_RULE}`);
  if (/^\/(aws|ssm)/i.test(name)) throw new Error("Names that begin with aws or ssm are reserved. Choose another one.");
  return name;
}

export function createPage(folder) {
  const name = input({ required: true, maxlength: 1011, value: folder });
  const [settings, tags] = [settingsEditor(), pairsEditor("tag", [])];
  let value = editorFor(settings.type.value, "");
  const place = h("div", value.element);
  settings.type.addEventListener("change", () => {
    value = editorFor(settings.type.value, value.read(new Doubts()), "");
    fill(place, value.element);
  });

  async function submit(doubts) {
    const [Name, Tags] = [checked(name.value), tags.read()];
    await ssm("PutParameter", { Name, Value: checkedValue(value, doubts), ...settings.read(), Type: settings.type.value, Tags: Tags.length ? Tags : undefined });
    changed("The parameter is stored.", address("parameters", Name));
  }

  const content = [
    field("Name", name, `Like /prod/shop/db/host. Slashes make folders. Use ${NAME_RULE}`),
    field("Type", settings.type),
    place,
    h("fieldset.optional", h("legend", "Optional"), fold("Description and tags", settings.description, tags.element), settings.folds),
  ];
  const sender = submitButton("Store parameter", "", ["ssm:PutParameter"]);
  return [heading("Store a new parameter", { above: link("All parameters", "parameters") }), h(".card.new-secret", form(content, sender, submit))];
}
