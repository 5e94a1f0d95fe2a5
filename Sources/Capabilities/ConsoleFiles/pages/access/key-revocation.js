// Deactivates an access key after a confirmation, as `conclave access key revoke` does.

import { iam } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { quiet } from "../ui/layout.js";
import { rightsList, rightsOf } from "./user-rights.js";

/** @typedef {{ UserName: string, AccessKeyId: string }} Key */

/** @type {(label: string, key: Key) => Promise<void>} */
async function confirmRevocation(label, { UserName, AccessKeyId }) {
  // A leaked key must be revocable even if its rights fail to load.
  const rights = await rightsOf(UserName).catch(() => undefined);
  const advice = "If it has leaked, change the secrets that it has read.";
  const content = [
    h("p", "Calls with this key or its token are refused at once, in every environment, and the key's sessions end."),
    rightsList(UserName, rights),
    h("p", `${advice} The audit trail lists its calls. If they include AssumeRole, search for the role too.`),
    quiet("A running program keeps the values that it has read. The user, its grants and its other key stay."),
  ];
  const change = () => iam("UpdateAccessKey", { UserName, AccessKeyId, Status: "Inactive" });
  const done = `The key is revoked. ${advice}`;
  ask({
    title: `${label} ${AccessKeyId}?`,
    content,
    label,
    tone: "bad",
    needs: undefined,
    change,
    done,
    next: undefined,
  });
}

/** @type {(label: string, key: Key, userARN: string) => Element} */
export function revokeKeyButton(label, key, userARN) {
  const options = { tone: "", of: key.AccessKeyId, needs: ["iam:UpdateAccessKey", userARN] };
  return button(label, () => confirmRevocation(label, key), options);
}
