// The wording and form fields that grants and access requests share.

import { breakable, h } from "../ui/dom.js";
import { select } from "../ui/forms.js";
import { count } from "../ui/layout.js";

export const RIGHTS = { read: "Read", write: "Read and write", admin: "Administer", audit: "Audit" };
export const HOUR = 3_600;
export const DAY = 86_400;
export const ADMIN_WARNING = "An administrator can make their access permanent, for example with a new grant or an access key.";

/** Formats seconds exactly, such as "90 minutes" or "2 days". */
export function durationText(seconds) {
  const [unit, length] = Object.entries({ day: DAY, hour: HOUR, minute: 60, second: 1 }).find(([, size]) => seconds % size === 0);
  return count(seconds / length, unit);
}

/** Creates a list of durations in seconds. The duration 0 means no end. */
export function durationSelect(durations, value) {
  return select(Object.fromEntries(durations.map((seconds) => [seconds, seconds ? durationText(seconds) : "Until revoked"])), { value });
}

/** Accepts a folder in both spellings: prod/shop/ means prod/shop/*. */
export const asPattern = (text) => text.trim().replace(/\/$/, "/*");

/** Renders the secrets or parameters that a grant or a request covers. */
export const scopeOf = ({ Right, Pattern }) => (Pattern ? h("code", breakable(Pattern)) : Right === "audit" ? "No values" : "Everything");

/** Returns a phrase such as "read prod/db". */
export const accessText = ({ Right, Pattern }) => `${RIGHTS[Right].toLowerCase()} ${Pattern ?? (Right === "audit" ? "the account" : "everything")}`;

/** Says who must approve. If there are several approvers or a named person, `Approvers` is a phrase, and else a team. */
export function approvalText({ Approvers, ApproverTeams, ApproverPeople }) {
  return ApproverTeams || ApproverPeople ? `This needs approval by ${Approvers}.` : `A member of ${Approvers} must approve.`;
}
