// Grants to teams and people: the terms that only they can have, and the call that stores them.

import { conclave } from "../api/services.js";
import { h } from "../ui/dom.js";
import { checkbox, checkField, field, input } from "../ui/forms.js";
import { DAY, durationSelect, HOUR } from "./terms.js";

/** Creates the fields for a grant's terms. `read` returns them as members of PutAccessGrant. */
export function termsEditor() {
  const duration = durationSelect([0, HOUR, 8 * HOUR, DAY, 7 * DAY, 30 * DAY, 90 * DAY], 0);
  const [secondFactor, onRequest, rotates, showsNames] = [checkbox(), checkbox({ onchange: draw }), checkbox(), checkbox()];
  const [team, people, longest] = [input({}), input({}), durationSelect([HOUR / 4, HOUR, 4 * HOUR, 8 * HOUR, DAY, 7 * DAY], HOUR)];
  const approval = h(
    "fieldset.stack.approval-terms",
    h(".columns", field("Team that approves", team), field("Longest access", longest)),
    field("People who approve", people, "Besides the team, or instead of it. Addresses or subjects, separated by commas."),
    checkField("Show the matching names to grantees and approvers", showsNames),
    checkField("Rotate what was read when the access ends", rotates),
  );

  function draw() {
    approval.hidden = approval.disabled = !onRequest.checked;
  }

  function readApproval() {
    const [name, ApproverPeople] = [team.value.trim(), people.value.split(",").map((each) => each.trim()).filter(Boolean)];
    if (!name && !ApproverPeople.length) throw new Error("Name a team or people who approve.");
    const approvers = ApproverPeople.length ? { ApproverPeople, ApproverTeams: name ? [name] : undefined } : { Approvers: name };
    return { ...approvers, MaxDurationSeconds: Number(longest.value), RotateAfter: rotates.checked, ShowNames: showsNames.checked };
  }

  const read = () => ({ DurationSeconds: Number(duration.value) || undefined, RequireMfa: secondFactor.checked, ...(onRequest.checked && readApproval()) });

  draw();
  const fields = [field("The grant lasts", duration), checkField("Require a second factor", secondFactor), checkField("Only on request", onRequest)];
  return { element: h("fieldset.stack", fields, approval), read };
}

/** Whether the caller can tell that no name matches. Only the text before the first wildcard is checked. */
async function matchesNothing(pattern) {
  const name = pattern.replace(/^ssm:\/?/, "/");
  const [Prefix] = name.match(/^[^*?$]*/);
  const found = await conclave(name === pattern ? "SearchSecrets" : "SearchParameters", { Prefix, MaxResults: 1 }).catch(() => undefined);
  if (!found) return false;
  const [first] = found.SecretList ?? found.Parameters;
  return first ? Prefix === name && ![first.Name, `/${first.Name}`].includes(name) : !found.NextToken;
}

/** Stores a grant, and returns the sentences that the caller should read about it. */
export async function grantToPeople(members) {
  const { Grant, Replaced, Warnings } = await conclave("PutAccessGrant", members);
  const isUnused = members.Pattern && (await matchesNothing(members.Pattern));
  return [
    Replaced && "This replaces the terms of the earlier grant.",
    isUnused && `Nothing that you can see matches ${members.Pattern}.`,
    members.ShowNames && !Grant.ShowNames && "It shows no names, because a node runs an older release.",
    ...Warnings,
  ];
}
