// The access keys of a user.

import { now } from "../api/node.js";
import { all, iam } from "../api/services.js";
import { ask, button, changeButton, changed, copy, showOnce } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { ago, badge, card, count, facts, rowActions, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { hiddenValue, revealer } from "../ui/reveal.js";
import { revokeKeyButton } from "./key-revocation.js";
import { lastUse, loadUse } from "./key-use.js";
import { unconfirmedRegions } from "./other-regions.js";
import { askForToken } from "./token-dialog.js";

/** The age in days at which security audits usually require a key to be replaced. */
const OLD_DAYS = 90;

/** Returns the user's access keys, each with `AccessKeyLastUsed` if the caller may read it. */
export async function keysOf(UserName, arn) {
  const withUse = async (key) => ({ ...key, ...(await loadUse(key.AccessKeyId, arn)) });
  return Promise.all((await all(iam, "ListAccessKeys", "AccessKeyMetadata", { UserName })).map(withUse));
}

export function keyAge({ CreateDate, Status }) {
  if (Status !== "Active") return badge("Revoked");
  const days = Math.floor((now() - Date.parse(CreateDate)) / 86_400_000);
  return badge(days < 1 ? "Under a day" : count(days, "day"), days > OLD_DAYS ? "warn" : "");
}

export async function accessKeysCard({ name, arn }) {
  const columns = {
    "Access key ID": (key) => h("code", key.AccessKeyId),
    State: (key) => (key.Status === "Active" ? badge("Active", "good") : badge("Revoked")),
    Created: (key) => ago(key.CreateDate),
    "Last used": lastUse,
    Actions: (key) => actions(key, arn),
  };
  const list = await attempt(async () => table(await keysOf(name, arn), columns, "No access keys. A user needs one to sign in or to call the API."));
  const createToken = () => askForToken({ subject: name, user: name, isUserFixed: true, patterns: [], sources: [] });
  const buttons = [
    button("Create token", createToken, { needs: [["iam:CreateAccessKey", arn], ["iam:ListAccessKeys", arn]] }),
    button("Create access key", () => create(name), { needs: ["iam:CreateAccessKey", arn] }),
  ];
  return card("Access keys", buttons, list, h("small", "A token is an access key with this cluster's address, for the conclave command. An AWS SDK needs the plain key."));
}

function actions(key, arn) {
  const { UserName, AccessKeyId, Status } = key;
  const options = (action) => ({ of: AccessKeyId, needs: [`iam:${action}`, arn] });
  const activate = () => iam("UpdateAccessKey", { UserName, AccessKeyId, Status: "Active" });
  const content = h("p", "Calls signed with this key are refused at once, and the key's sessions end.");
  const done = h("span");
  async function change() {
    await iam("DeleteAccessKey", { UserName, AccessKeyId });
    const regions = await unconfirmedRegions(AccessKeyId);
    done.textContent = [`The key is deleted${regions.length ? " here" : ""}.`, ...regions].join(" ");
  }
  const deletion = { title: `Delete ${AccessKeyId}?`, content, label: "Delete", tone: "bad", change, done };
  return rowActions(
    Status === "Active"
      ? revokeKeyButton(key, arn)
      : changeButton("Activate", activate, "The key is active again.", options("UpdateAccessKey")),
    button("Delete", () => ask(deletion), options("DeleteAccessKey")),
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
