// Grants to teams and people: the terms that only they can have, and the call that stores them.

import { conclave } from "../api/services.js";
import { h } from "../ui/dom.js";
import { checkbox, checkField, field, input } from "../ui/forms.js";
import { time } from "../ui/layout.js";
import { DAY, durationSelect, HOUR } from "./terms.js";

const LONGEST_CHOICES = [HOUR / 4, HOUR, 4 * HOUR, 8 * HOUR, DAY, 7 * DAY];
const KEEP_EXPIRY = "keep";

/** Creates the fields for a grant's terms, filled from the grant `old`. `read` returns them as members of PutAccessGrant. */
export function termsEditor(old = {}) {
  const duration = durationSelect([0, HOUR, 8 * HOUR, DAY, 7 * DAY, 30 * DAY, 90 * DAY], 0);
  if (old.ExpiresAt) {
    duration.prepend(h("option", { value: KEEP_EXPIRY }, `Until ${time(old.ExpiresAt).textContent}, as before`));
    duration.value = KEEP_EXPIRY;
  }
  const [secondFactor, rotates, showsNames] = [old.RequireMfa, old.RotateAfter, old.ShowNames].map((checked) => checkbox({ checked }));
  const onRequest = checkbox({ checked: Boolean(old.Approvers), onchange: draw });
  const { ApproverTeams: oldTeams = [old.Approvers], ApproverPeople: oldPeople = [], MaxDurationSeconds: oldLongest = HOUR } = old;
  // Each team has its own field, since a team's name may contain commas.
  const teams = (oldTeams.length ? oldTeams : [""]).map((value) => input({ value }));
  const people = input({ value: oldPeople.join(", ") });
  const longest = durationSelect([...LONGEST_CHOICES, oldLongest], oldLongest);
  const approval = h(
    "fieldset.stack.approval-terms",
    h(".columns", teams.map((team, index) => field(index ? `Team ${index + 1} that approves` : "Team that approves", team)), field("Longest access", longest)),
    field("People who approve", people, "Besides the team, or instead of it. Addresses or subjects, separated by commas."),
    checkField("Show the matching names to grantees and approvers", showsNames),
    checkField("Rotate what was read when the access ends", rotates),
  );

  function draw() {
    approval.hidden = approval.disabled = !onRequest.checked;
  }

  function readApproval() {
    const ApproverTeams = teams.map(({ value }) => (oldTeams.includes(value) ? value : value.trim())).filter(Boolean);
    const ApproverPeople = people.value === oldPeople.join(", ") ? oldPeople : people.value.split(",").map((each) => each.trim()).filter(Boolean);
    if (!ApproverTeams.length && !ApproverPeople.length) throw new Error("Name a team or people who approve.");
    const approvers = ApproverPeople.length || ApproverTeams.length > 1 ? { ApproverPeople, ApproverTeams } : { Approvers: ApproverTeams[0] };
    return { ...approvers, MaxDurationSeconds: Number(longest.value), RotateAfter: rotates.checked, ShowNames: showsNames.checked };
  }

  const readExpiry = () => (duration.value === KEEP_EXPIRY ? { KeepExpiry: true } : { DurationSeconds: Number(duration.value) || undefined });
  const read = () => ({ ...readExpiry(), RequireMfa: secondFactor.checked, ...(onRequest.checked && readApproval()) });

  draw();
  const fields = [field("The grant lasts", duration), checkField("Require a second factor", secondFactor), checkField("Only on request", onRequest)];
  return { element: h("fieldset.stack", fields, approval), read };
}

/** Whether the caller can tell that no name matches. Only the text before the first wildcard is checked. */
export async function matchesNothing(pattern) {
  const name = pattern.replace(/^ssm:\/?/, "/");
  const [Prefix] = name.match(/^[^*?$]*/);
  const found = await conclave(name === pattern ? "SearchSecrets" : "SearchParameters", { Prefix, MaxResults: 1 }).catch(() => undefined);
  if (!found) return false;
  const [first] = found.SecretList ?? found.Parameters;
  return first ? Prefix === name && ![first.Name, `/${first.Name}`].includes(name) : !found.NextToken;
}

/**
 * Calls an operation that stores a grant. If the grant needs consent to bypass an approval, the form names the approval,
 * and the person can continue.
 * @param {import("../ui/doubts.js").Doubts} doubts
 */
export async function storeGrant(operation, members, doubts) {
  try {
    return await conclave(operation, members);
  } catch (error) {
    if (error.code !== "ApprovalBypass") throw error;
    doubts.add(error.message.replace(/\.$/, ""), members.Pattern ?? "Everything");
    doubts.refuse();
    return conclave(operation, { ...members, AcceptBypass: true });
  }
}

export const bypassNotes = ({ Bypasses = [] }) => Bypasses.map((sentence) => `Bypasses an approval: ${sentence}.`);

/** Stores a grant, and returns the sentences that the caller should read about it. Only an edit changes a grant's terms. */
export async function grantToPeople(members, doubts) {
  const answer = await storeGrant("PutAccessGrant", { ...members, OnlyIfNew: members.ReplacesGrantId ? undefined : true }, doubts);
  const isUnused = members.Pattern && (await matchesNothing(members.Pattern));
  return [...bypassNotes(answer), isUnused && `Nothing that you can see matches ${members.Pattern}.`, ...answer.Warnings];
}
