// An input for a secret's name, which suggests names that contain the typed text.

import { conclave } from "../api/services.js";
import { fill, h, newID } from "../ui/dom.js";
import { field, input } from "../ui/forms.js";

const TYPING_MILLISECONDS = 250;

export function secretField(label, hint, attributes) {
  const list = h("datalist", { id: newID() });
  const control = input({ list: list.id, oninput: suggestSoon, onfocus: suggestSoon, ...attributes });
  const read = () => control.value.trim();
  let timer;

  async function suggest() {
    const Text = read();
    // Ignore errors, since the user can still type the name without suggestions.
    const { SecretList = [] } = await conclave("SearchSecrets", { Text, MaxResults: 20 }).catch(() => ({}));
    if (Text === read()) fill(list, SecretList.map(({ Name }) => h("option", { value: Name })));
  }

  function suggestSoon() {
    clearTimeout(timer);
    timer = setTimeout(suggest, TYPING_MILLISECONDS);
  }

  return { element: h("div", field(label, control, hint), list), read };
}
