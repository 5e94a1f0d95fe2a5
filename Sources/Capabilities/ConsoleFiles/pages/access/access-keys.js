// The access keys of a user.

import { now } from "../api/node.js";
import { all, iam, ifAllowed } from "../api/services.js";
import { ask, button, changeButton, changed, copy, showOnce } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { ago, badge, card, count, facts, rowActions, table, time } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { hiddenValue, revealer } from "../ui/reveal.js";

/** The age in days at which security audits usually require a key to be replaced. */
const OLD_DAYS = 90;

/** Returns the user's access keys, each with `AccessKeyLastUsed` if the caller may read it. */
export async function keysOf(UserName) {
  const withUse = async (key) => ({ ...key, ...(await ifAllowed(iam("GetAccessKeyLastUsed", { AccessKeyId: key.AccessKeyId }))) });
  return Promise.all((await all(iam, "ListAccessKeys", "AccessKeyMetadata", { UserName })).map(withUse));
}

export function keyAge({ CreateDate, Status }) {
  const days = Math.floor((now() - Date.parse(CreateDate)) / 86_400_000);
  const age = days < 1 ? "New" : count(days, "day");
  return Status === "Active" ? badge(age, days > OLD_DAYS ? "warn" : "") : badge(`${age}, inactive`);
}

export async function accessKeysCard({ name, arn }) {
  const columns = {
    "Access key ID": (key) => h("code", key.AccessKeyId),
    State: (key) => badge(key.Status, key.Status === "Active" ? "good" : ""),
    Created: (key) => ago(key.CreateDate),
    "Last used": lastUse,
    Actions: (key) => actions(key, arn),
  };
  const list = await attempt(async () => table(await keysOf(name), columns, "No access keys. A user needs one to sign in or to call the API."));
  return card("Access keys", button("Create access key", () => create(name), { needs: ["iam:CreateAccessKey", arn] }), list);
}

function lastUse({ AccessKeyLastUsed: use }) {
  if (!use) return "You may not see this";
  return use.LastUsedDate ? [time(use.LastUsedDate), h("small", `${use.ServiceName} in ${use.Region}`)] : "Never";
}

function actions({ UserName, AccessKeyId, Status }, arn) {
  const options = (action) => ({ of: AccessKeyId, needs: [`iam:${action}`, arn] });
  const setStatus = (status) => iam("UpdateAccessKey", { UserName, AccessKeyId, Status: status });
  const ending = (label, action, change, done) => {
    const content = h("p", "Calls signed with this key are refused at once, and the key's sessions end.");
    return button(label, () => ask({ title: `${label} ${AccessKeyId}?`, content, label, tone: "bad", change, done }), options(action));
  };
  return rowActions(
    Status === "Active"
      ? ending("Deactivate", "UpdateAccessKey", () => setStatus("Inactive"), "The key is switched off.")
      : changeButton("Activate", () => setStatus("Active"), "The key is switched on.", options("UpdateAccessKey")),
    ending("Delete", "DeleteAccessKey", () => iam("DeleteAccessKey", { UserName, AccessKeyId }), "The key is deleted."),
  );
}

async function create(UserName) {
  const { AccessKeyId, SecretAccessKey } = (await iam("CreateAccessKey", { UserName })).AccessKey;
  const { place, toggle } = revealer("Show secret", hiddenValue(), () => h("pre", SecretAccessKey));
  const dialog = showOnce(
    "The new access key",
    notice("warn", "Copy the secret now. Nobody can see it again."),
    facts({ "Access key ID": h("code", AccessKeyId) }),
    h(".row", button("Copy ID", () => copy(AccessKeyId)), button("Copy secret", () => copy(SecretAccessKey)), toggle),
    place,
  );
  dialog.addEventListener("close", () => changed("The key is created."));
}
