// The card that shows a policy, and the dialog that edits it. IAM returns policy documents percent-encoded.

import { iam } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { card } from "../ui/layout.js";
import { policyEditor, policyView } from "./policy-editor.js";

export async function managedText(PolicyArn) {
  const { Policy } = await iam("GetPolicy", { PolicyArn });
  return decodeURIComponent((await iam("GetPolicyVersion", { PolicyArn, VersionId: Policy.DefaultVersionId })).PolicyVersion.Document);
}

export function required(text) {
  if (!text) throw new Error("The policy is empty. Add a statement.");
  return text;
}

/**
 * Throws if the policy has changed since it was shown. Saving replaces the whole policy, so it would discard concurrent
 * changes.
 */
export function requireSame(shown, current) {
  if (shown !== current) throw new Error("Somebody has changed this policy since you opened it. Copy your text, reload the page, and edit again.");
}

/** Opens the dialog that edits a policy. `reload` returns the currently stored text. */
export function editDocument(title, text, save, { use, reload, needs }) {
  const editor = policyEditor("Policy", text, { use });
  async function change(typed) {
    required(typed);
    requireSame(text, await reload());
    await save(typed);
  }
  ask({ title, content: editor.element, change: () => editor.send(change), done: "The policy is saved.", needs });
}

/**
 * Returns a card that shows a policy; it is read-only without `save`. `check` may throw to reject an edit before the
 * dialog opens. The other options are passed to `editDocument`.
 */
export function documentCard(title, text, save, { check, ...options }) {
  async function open() {
    await check?.();
    editDocument(title, text, save, options);
  }
  const edit = save && button("Edit", open, { of: title.toLowerCase(), needs: options.needs });
  return card(title, edit, policyView(text));
}
