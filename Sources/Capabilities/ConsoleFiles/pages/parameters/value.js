// Shows and edits a parameter's value. A SecureString is decrypted only on a click.

import { missingRight } from "../api/rights.js";
import { ifAllowed, ssm, unless } from "../api/services.js";
import { toPairs } from "../secrets/members.js";
import { doubtReplacement } from "../secrets/value-doubts.js";
import { plainEditor, textEditor, valueEditor } from "../secrets/value-editor.js";
import { valueView } from "../secrets/value-view.js";
import { ask, button, copy } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { card, quiet } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { fetchValue, needs, SECURE } from "./store.js";
import { overwrite } from "./write.js";

export const editorFor = (type, text, stored) => (type === SECURE ? textEditor(text, stored) : plainEditor(text, stored));

/** Returns the value to store in place of `old`, or throws. */
export function checkedValue(editor, doubts, old) {
  const text = editor.read(doubts);
  if (!text) throw new Error("The value is empty. Enter the parameter's value.");
  doubtReplacement(old, { text }, doubts, "The stored value");
  doubts.refuse();
  return text;
}

export async function valueCard(parameter) {
  const reading = needs(parameter, "GetParameter");
  const copier = button("Copy", () => copy(fetchValue(parameter).then((value) => value.text)), { of: "value", needs: reading });
  const editor = button("Edit", () => edit(parameter), { of: "value", needs: needs(parameter, "PutParameter") });
  const isPlain = parameter.Type && parameter.Type !== SECURE && !(await missingRight(reading));
  const shown = isPlain && (await attempt(() => plainValue(parameter)));
  if (shown) return card("Value", [copier, editor], shown);
  const { place, toggle } = valueView(() => fetchValue(parameter), { needs: reading });
  return card("Value", [toggle, copier, editor], place);
}

/** Renders a plaintext value. Returns undefined if the parameter has meanwhile become a SecureString. */
async function plainValue({ Name }) {
  const { Type, Value } = (await ssm("GetParameter", { Name })).Parameter;
  if (Type === SECURE) return undefined;
  return Type === "StringList" ? h("ol.items", Value.split(",").map((item) => h("li", h("code", item)))) : h("pre", Value);
}

async function edit(parameter) {
  // The caller may be allowed to write a value but not read it, and a value whose key is gone can still be replaced.
  const old = await unless("InvalidKeyId", ifAllowed(fetchValue(parameter)));
  const [base, text] = [old ?? parameter, old?.text ?? ""];
  const editor = base.Type === SECURE && toPairs(text) ? valueEditor(text, { isMasked: true }) : editorFor(base.Type, text);
  const hint = old ? "Saving makes a new version. The old one stays under History." : "What you enter becomes the whole value.";
  ask({
    title: "Edit the value",
    content: [quiet(hint, base.Type === "StringList" && " Put commas between the items."), editor.element],
    change: (doubts) => overwrite(base, { Value: checkedValue(editor, doubts, old) }),
    done: "The new value is current.",
  });
}
