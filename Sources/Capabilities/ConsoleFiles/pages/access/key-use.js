// Loads and renders the last use of an access key.

import { missingRight } from "../api/rights.js";
import { iam, ifAllowed } from "../api/services.js";
import { h } from "../ui/dom.js";
import { time } from "../ui/layout.js";

/** @typedef {{ AccessKeyLastUsed?: { LastUsedDate?: string, ServiceName: string, Region: string } }} KeyUse */

/**
 * Returns an empty object if the caller may not see the use.
 * @type {(AccessKeyId: string, userARN: string) => Promise<KeyUse>}
 */
export async function loadUse(AccessKeyId, userARN) {
  if (await missingRight(["iam:GetAccessKeyLastUsed", userARN])) return {};
  return (await ifAllowed(iam("GetAccessKeyLastUsed", { AccessKeyId }))) ?? {};
}

/** @param {KeyUse} key */
export function lastUse({ AccessKeyLastUsed: use }) {
  if (!use) return "You may not see this";
  if (!use.LastUsedDate) return "None recorded";
  return [time(use.LastUsedDate), h("small", `(${use.ServiceName} in ${use.Region})`)];
}
