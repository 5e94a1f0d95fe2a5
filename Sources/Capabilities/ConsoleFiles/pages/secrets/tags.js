// The tags of a secret or a parameter.

import { missingRight } from "../api/rights.js";
import { secrets } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { card, rowActions, table } from "../ui/layout.js";
import { pairsEditor } from "../ui/pairs.js";
import { needs } from "./needs.js";

export function tagsTab(secret) {
  const changes = {
    add: { call: (Tags) => secrets("TagResource", { SecretId: secret.ARN, Tags }), needs: needs(secret, "TagResource") },
    remove: { call: (TagKeys) => secrets("UntagResource", { SecretId: secret.ARN, TagKeys }), needs: needs(secret, "UntagResource") },
  };
  return tagsCard(secret.Tags ?? [], secret.isEditable && changes);
}

/**
 * Returns the tags card; it is read-only without `changes`. `changes` has `add` and `remove`, each with its `call` and
 * the permissions that it `needs`.
 */
export function tagsCard(tags, changes) {
  const remover = ({ Key }) => rowActions(button("Remove", () => askToRemove(Key, changes), { of: Key, needs: changes.remove.needs }));
  const columns = { Key: (tag) => tag.Key, Value: (tag) => tag.Value, ...(changes && { Actions: remover }) };
  const editor = changes && button("Edit", () => edit(tags, changes), { of: "tags", needs: changes.add.needs });
  return card("Tags", editor, table(tags, columns, "No tags. Searches and policies can match on tags."));
}

function edit(old, { add, remove }) {
  const editor = pairsEditor("tag", old.length ? old : [{ Key: "", Value: "" }]);
  async function change() {
    const tags = editor.read();
    const added = tags.filter((tag) => !old.some(({ Key, Value }) => Key === tag.Key && Value === tag.Value));
    const removed = old.map((tag) => tag.Key).filter((key) => !tags.some((tag) => tag.Key === key));
    const missing = removed.length && (await missingRight(remove.needs));
    if (missing) throw new Error(`Removing or renaming a tag needs ${missing}. Keep the old tags, or ask an administrator for that right.`);
    // Add before removing, so that no tag is lost if a new tag is rejected as invalid.
    if (added.length) await add.call(added);
    if (removed.length) await remove.call(removed);
  }
  ask({ title: "Edit the tags", content: editor.element, change, done: "The tags are saved." });
}

function askToRemove(key, { remove }) {
  ask({
    title: `Remove the tag ${key}?`,
    content: h("p", "If a policy matches on this tag, removing it changes who has access."),
    label: "Remove",
    tone: "bad",
    change: () => remove.call([key]),
    done: "The tag is removed.",
  });
}
