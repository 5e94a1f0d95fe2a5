// Deactivates an access key after a confirmation, as `conclave access key revoke` does.

import { iam } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { ago, facts, quiet, time } from "../ui/layout.js";
import { lastUse, loadUse } from "./key-use.js";
import { requireConfirmed, unconfirmedRegions } from "./other-regions.js";
import { rightsList, rightsOf } from "./user-rights.js";

/** @typedef {{ UserName: string, AccessKeyId: string, CreateDate: string }} Key */

/** @type {(key: Key, userARN: string) => Promise<void>} */
async function confirmRevocation({ UserName, AccessKeyId, CreateDate }, userARN) {
  // A leaked key must be revocable even if its rights or its last use fail to load.
  const [rights, use] = await Promise.all([
    rightsOf(UserName).catch(() => undefined),
    loadUse(AccessKeyId, userARN).then(lastUse, () => "Could not be loaded"),
  ]);
  const advice = "If it has leaked, change the secrets that it has read.";
  const content = [
    facts({ User: UserName, Created: [time(CreateDate), h("small", ago(CreateDate))], "Last use": use }),
    h("small", "Uses are recorded hourly and for this region only, so the key may be in use now."),
    h("p", "Calls with this key or its token are refused at once, in every environment, and the key's sessions end."),
    rightsList(UserName, rights),
    h("p", `${advice} For one that rotates, choose Rotate now and “The value has leaked”.`),
    h("p", "The audit trail lists its calls, and those of its sessions."),
    quiet("A running program keeps the values that it has read. The user, its grants and its other key stay."),
  ];
  async function change() {
    await iam("UpdateAccessKey", { UserName, AccessKeyId, Status: "Inactive" });
    requireConfirmed(await unconfirmedRegions(AccessKeyId));
  }
  const done = `The key is revoked. ${advice}`;
  ask({
    title: `Revoke ${AccessKeyId}?`,
    content,
    label: "Revoke",
    tone: "bad",
    needs: undefined,
    change,
    done,
    next: undefined,
  });
}

/** @type {(key: Key, userARN: string) => Element} */
export function revokeKeyButton(key, userARN) {
  const options = { tone: "", of: key.AccessKeyId, needs: ["iam:UpdateAccessKey", userARN] };
  return button("Revoke", () => confirmRevocation(key, userARN), options);
}
