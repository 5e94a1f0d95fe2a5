// The table of all grants: who has which right to what, and until when.

import { all, conclave, iam } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { ago, badge, card, count, quiet, rowActions, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { grantButton } from "./grant.js";
import { identityLink } from "./names.js";
import { matches, searchable } from "./search.js";
import { accessText, durationText, RIGHTS, scopeOf } from "./terms.js";

const KINDS = { team: "Team", person: "Person", domain: "Domain", role: "Role", user: "User", group: "Group" };

function rightOf(grant) {
  const approval = grant.Approvers && `${grant.Approvers} approves up to ${durationText(grant.MaxDurationSeconds)}`;
  const marks = [
    grant.Approvers && badge("On request"),
    grant.ShowNames && badge("Names visible"),
    grant.RequireMfa && badge("Second factor"),
    grant.OtherIssuer && badge("No effect: other provider", "warn"),
    grant.Kind === "role" && grant.Name === "conclave-people" && badge("Everybody with a grant, no approval", "warn"),
  ];
  return [
    h(".row", h("span", RIGHTS[grant.Right] ?? (grant.Allows ? "Policy" : "Sign in")), marks),
    approval && h("small", approval, grant.RotateAfter && ", then rotation"),
    grant.Warnings?.map((text) => h("small", badge("Warning", "warn"), " ", text)),
  ];
}

function whatOf(grant) {
  if (grant.Allows) return [`The policy ${grant.PolicyName}`, grant.Allows.map((text) => h("small", text))];
  return grant.Role ? ["The role ", identityLink("role", grant.Role)] : scopeOf(grant);
}

/** Removes a grant, and returns the grantee's other grants that overlap it, as far as they are known. */
async function remove({ Kind, Name, Right, Pattern, PolicyName }) {
  const kind = KINDS[Kind];
  if (!PolicyName) return (await conclave("DeleteAccessGrant", { [kind]: Name, Right, Pattern })).Remaining;
  const who = { [`${kind}Name`]: Name };
  const attached = (await all(iam, `ListAttached${kind}Policies`, "AttachedPolicies", who)).find((each) => each.PolicyName === PolicyName);
  await (attached ? iam(`Detach${kind}Policy`, { ...who, PolicyArn: attached.PolicyArn }) : iam(`Delete${kind}Policy`, { ...who, PolicyName }));
  return [];
}

function revokeButton(grant) {
  const kind = KINDS[grant.Kind];
  const done = h("span");
  async function change() {
    const remaining = await remove(grant);
    fill(done, "The grant is revoked.", remaining.length > 0 && ` ${grant.Name} still has a grant to ${remaining.map(accessText).join(", and to ")}.`);
  }
  const content = [
    h("p", `The right to ${accessText(grant)} ends at once${grant.Approvers ? ", with its open requests" : ""}.`),
    grant.OtherIssuer && h("p", "This also revokes the same grant for the current provider, if there is one."),
    quiet("Values that were read stay known until you change them."),
  ];
  const needs = grant.PolicyName ? [[`iam:ListAttached${kind}Policies`], [`iam:Delete${kind}Policy`]] : ["conclave:DeleteAccessGrant", "*"];
  const question = { title: `Revoke the grant to ${grant.Name}?`, content, label: "Revoke", tone: "bad", change, done };
  return button("Revoke", () => ask(question), { of: `${accessText(grant)} from ${grant.Name}`, tone: "bad", needs });
}

/** A row with a `Role` comes from one of that role's policies, and is changed on the role's page. */
const COLUMNS = {
  Who: ({ Kind, Name, PolicyName }) => [PolicyName ? identityLink(Kind, Name) : h("strong", Name), h("small", KINDS[Kind])],
  What: whatOf,
  Right: rightOf,
  Until: ({ ExpiresAt }) => (ExpiresAt ? ["Ends ", ago(ExpiresAt)] : h("span.quiet", "No end")),
  Actions: (grant) => !grant.Role && rowActions(revokeButton(grant)),
};

async function list() {
  const grants = await all(conclave, "ListAccessGrants", "Grants");
  const whenEmpty = "No grants yet. A grant lets a team, a person or a program read or write a folder.";
  return searchable("Search grants", {
    find: (text) => grants.filter((grant) => matches(text, grant.Name, grant.Pattern, grant.Role, grant.Approvers, grant.Allows?.join(" "))),
    draw: (rows, text) => h(".grants", table(rows, COLUMNS, text ? "No grant matches." : whenEmpty)),
    total: (rows) => count(rows.length, "grant"),
    pageSize: 50,
  });
}

export async function grantsCard() {
  const [granter, content] = await Promise.all([grantButton(), attempt(list)]);
  return card("Grants", granter, content, h("small", "Policies can give more. A secret's Permissions tab shows everybody who has access to it."));
}
