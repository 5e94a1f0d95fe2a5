// The card that shows a policy, and the dialog that edits it. IAM returns policy documents percent-encoded.

import { iam } from "../api/services.js";
import { hash } from "../api/signature.js";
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
 * Returns the request member that makes the node refuse a write unless the policy still has this text. Saving replaces
 * the whole policy, so it would otherwise discard concurrent changes. A missing policy has no text.
 */
export const ifUnchanged = async (text = "") => ({ ExpectedPolicyHash: await hash(text) });

/** Opens the dialog that edits a policy. `save` receives the new text, and members to add to its request. */
export function editDocument(title, text, save, { use, needs }) {
  const editor = policyEditor("Policy", text, { use });
  const change = async (typed) => save(required(typed), await ifUnchanged(text));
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
