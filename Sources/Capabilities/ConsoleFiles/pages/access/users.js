// One page of the user list. IAM returns groups and keys per user, so they are fetched only for the users on the page.

import { missingRight } from "../api/rights.js";
import { all, iam } from "../api/services.js";
import { h } from "../ui/dom.js";
import { ago, table } from "../ui/layout.js";
import { keyAge, keysOf } from "./access-keys.js";
import { identityLink, mapInTurns } from "./names.js";

const faint = (text, title) => h("span.quiet", { title }, text);

/**
 * Runs `load` and returns `{ value }`, or `{ instead }` with a cell that explains why there is no value. Skips calls
 * that are sure to be denied, to keep them out of the audit trail.
 */
async function answerTo(action, arn, load) {
  const refused = { instead: faint(`Needs ${action}`) };
  try {
    return (await missingRight([action, arn])) ? refused : { value: await load() };
  } catch (error) {
    return error.code === "AccessDenied" ? refused : { instead: faint("Could not be loaded", error.message) };
  }
}

function groupsCell({ groups: { value, instead } }) {
  if (!value?.length) return instead ?? faint("None");
  return value.map(({ GroupName }, index) => [index > 0 && ", ", identityLink("Group", GroupName)]);
}

function keysCell({ keys: { value, instead } }) {
  return value?.length ? h(".row", value.map(keyAge)) : (instead ?? faint("None"));
}

function lastUseCell({ keys: { value } }) {
  if (!value) return faint("Unknown");
  if (value.some((key) => !key.AccessKeyLastUsed)) return faint("Needs iam:GetAccessKeyLastUsed");
  const last = value.map((key) => key.AccessKeyLastUsed.LastUsedDate).filter(Boolean).sort().at(-1);
  return last ? ago(last) : faint(value.length ? "None recorded" : "No keys");
}

const COLUMNS = {
  Name: ({ UserName }) => identityLink("User", UserName),
  Groups: groupsCell,
  "Age of keys": keysCell,
  "Last used": lastUseCell,
  Created: ({ CreateDate }) => ago(CreateDate),
};

async function withDetails(user) {
  const { UserName, Arn } = user;
  const groups = answerTo("iam:ListGroupsForUser", Arn, () => all(iam, "ListGroupsForUser", "Groups", { UserName }));
  const keys = answerTo("iam:ListAccessKeys", Arn, () => keysOf(UserName, Arn));
  return { ...user, groups: await groups, keys: await keys };
}

/** Returns a function that renders a table of users and caches each user's details. */
export function usersTable() {
  const known = new Map();
  const detailed = (user) => known.get(user) ?? known.set(user, withDetails(user)).get(user);
  return async (users, whenEmpty) => {
    // Check the page's permissions up front, so that they are batched into one call.
    await Promise.all(users.flatMap(({ Arn }) => ["iam:ListGroupsForUser", "iam:ListAccessKeys", "iam:GetAccessKeyLastUsed"].map((action) => missingRight([action, Arn]))));
    return table(await mapInTurns(users, detailed), COLUMNS, whenEmpty);
  };
}
