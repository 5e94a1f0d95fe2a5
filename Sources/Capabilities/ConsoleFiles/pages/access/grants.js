// The table of all grants, grouped by grantee: who has which right to what, and until when.

import { all, conclave } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { ago, badge, card, count, fold, quiet, rowActions } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { deleteRoleIfUnused, removePolicyGrant } from "./grant-iam.js";
import { editGrant, grantButton, managedNotice, needsFor } from "./grant.js";
import { identityLink } from "./names.js";
import { unconfirmedRegions } from "./other-regions.js";
import { matches, searchable } from "./search.js";
import { accessText, durationText, RIGHTS, scopeOf } from "./terms.js";

const KINDS = { team: "Team", person: "Person", domain: "Domain", role: "Role", user: "User", group: "Group", repository: "Repository" };
const PLATFORMS = { github: "GitHub", gitlab: "GitLab" };
const PUBLIC_ISSUERS = { github: "token.actions.githubusercontent.com", gitlab: "gitlab.com" };

const isRepository = ({ Kind }) => Kind === "repository";
/** Returns the kind and name of whoever holds a grant. A repository's grants are policies of its role. */
const holderOf = (grant) => (isRepository(grant) ? ["Role", grant.Role] : [KINDS[grant.Kind], grant.Name]);
/** Whether a row only reports on a role's policies, which are changed on the role's page. */
const isAboutRole = (grant) => grant.Role && !isRepository(grant);

const warningsOf = ({ Warnings }) => Warnings?.map((text) => h("small", badge("Warning", "warn"), " ", text));

function rightOf(grant) {
  const approval = grant.Approvers && `${grant.Approvers} approves up to ${durationText(grant.MaxDurationSeconds)}`;
  const marks = [
    grant.Approvers && badge("On request"),
    grant.ShowNames && badge("Names visible"),
    grant.RequireMfa && badge("Second factor"),
    grant.ManagedBy?.map((file) => badge(`File: ${file}`)),
    grant.OtherIssuer && badge("No effect: other provider", "warn"),
    grant.Kind === "role" && grant.Name === "conclave-people" && badge("Everybody with a grant, no approval", "warn"),
  ];
  return [
    h(".row", h("span", RIGHTS[grant.Right] ?? (grant.Allows ? "Policy" : "Sign in")), marks),
    approval && h("small", approval, grant.RotateAfter && ", then rotation"),
    !isRepository(grant) && warningsOf(grant),
  ];
}

function whatOf(grant) {
  if (grant.Allows) return [`The policy ${grant.PolicyName}`, grant.Allows.map((text) => h("small", text))];
  return isAboutRole(grant) ? ["The role ", identityLink("role", grant.Role)] : scopeOf(grant);
}

/** Removes a grant, and returns sentences about what still gives the same access, as far as that is known. */
async function remove(grant) {
  const [[kind, name], { Right, Pattern, PolicyName }] = [holderOf(grant), grant];
  if (PolicyName) return removePolicyGrant(kind, name, PolicyName);
  const { Remaining } = await conclave("DeleteAccessGrant", { [kind]: name, Right, Pattern });
  return Remaining.length ? [`${grant.Name} still has a grant to ${Remaining.map(accessText).join(", and to ")}.`] : [];
}

/** Deletes a repository's role after its last grant, and returns a sentence about the outcome, if there is one. */
async function cleanUpRole({ Role }) {
  try {
    return (await deleteRoleIfUnused(Role)) && " It was the last one, so its role is deleted.";
  } catch (error) {
    return ` The role ${Role} was not deleted. ${error.message}`;
  }
}

function revokeNeeds(grant) {
  const [kind] = holderOf(grant);
  return grant.PolicyName ? [[`iam:Delete${kind}Policy`]] : [["conclave:DeleteAccessGrant", "*"], ["iam:DeleteRolePolicy"]];
}

/** AdministratorAccess has no pattern to edit. Editing a grant of another provider would move it to the current one. */
const isEditable = ({ PolicyName, Pattern, GrantId, OtherIssuer }) => (PolicyName ? Pattern : GrantId && !OtherIssuer);

function editButton(grant) {
  const holder = holderOf(grant);
  const needs = [...needsFor(holder[0]), ...revokeNeeds(grant)];
  return isEditable(grant) && button("Edit", () => editGrant(grant, holder), { of: `${accessText(grant)} for ${grant.Name}`, tone: "plain", needs });
}

function revokeButton(grant) {
  const done = h("span");
  async function change() {
    const remaining = await remove(grant);
    const roleNote = isRepository(grant) && (await cleanUpRole(grant));
    const regions = await unconfirmedRegions();
    fill(done, `The grant is revoked${regions.length ? " here" : ""}.`, roleNote, [...regions, ...remaining].map((text) => ` ${text}`));
  }
  const content = [
    managedNotice(grant),
    h("p", `The right to ${accessText(grant)} ends at once${grant.Approvers ? ", with its open requests" : ""}.`),
    grant.OtherIssuer && h("p", "This also revokes the same grant for the current provider, if there is one."),
    quiet("Values that were read stay known until you change them."),
  ];
  const question = { title: `Revoke the grant to ${grant.Name}?`, content, label: "Revoke", tone: "bad", change, done };
  return button("Revoke", () => ask(question), { of: `${accessText(grant)} from ${grant.Name}`, tone: "plain", needs: revokeNeeds(grant) });
}

function groupTitle(grant) {
  const { Kind, Name, PolicyName, Platform, Issuer, Branch, Environment } = grant;
  const platform = Platform && PLATFORMS[Platform] + (Issuer === PUBLIC_ISSUERS[Platform] ? "" : ` at ${Issuer}`);
  const about = [KINDS[Kind] ?? Kind, platform, Branch && `branch ${Branch}`, Environment && `environment ${Environment}`];
  return h(".row", h("strong", PolicyName && !isRepository(grant) ? identityLink(Kind, Name) : Name), h("small", about.filter(Boolean).join(" · ")));
}

function grantRow(grant) {
  const until = grant.ExpiresAt ? h("td", "Ends ", ago(grant.ExpiresAt)) : h("td.quiet.endless", "No end");
  return h("tr", h("td", whatOf(grant)), h("td", rightOf(grant)), until, h("td", !isAboutRole(grant) && rowActions(editButton(grant), revokeButton(grant))));
}

function grantTable(grants) {
  const titles = ["What", "Right", "Until", h("span.unseen", "Actions")];
  // A repository's warnings are the same for all its grants.
  const sharedWarnings = (grant) => isRepository(grant) && grant.Warnings?.length > 0 && h("tr", h("td", { colspan: titles.length }, warningsOf(grant)));
  const group = (rows) => h("tbody", h("tr", h("th", { scope: "rowgroup", colspan: titles.length }, groupTitle(rows[0]))), rows.map(grantRow), sharedWarnings(rows[0]));
  const groups = Map.groupBy(grants, (grant) => holderOf(grant).join(" "));
  return h("table", h("thead", h("tr", titles.map((title) => h("th", { scope: "col" }, title)))), [...groups.values()].map(group));
}

async function list() {
  const grants = await all(conclave, "ListAccessGrants", "Grants");
  const whenEmpty = "No grants yet. A grant lets a team, a person or a program read or write a folder.";
  return searchable("Search grants", {
    find: (text) => grants.filter((grant) => matches(text, grant.Name, grant.Pattern, grant.Role, grant.Approvers, grant.Allows?.join(" "))),
    draw: (rows, text) => h(".grants", rows.length ? grantTable(rows) : quiet(text ? "No grant matches." : whenEmpty)),
    total: (rows) => count(rows.length, "grant"),
    pageSize: 50,
  });
}

/** Lists what else gives access, as `conclave access list` does. */
async function otherRights() {
  const { OtherRights = [], ServiceRoles = [] } = await conclave("ListAccessGrants", { OtherRights: true });
  const folded = (title, lines) => lines.length > 0 && fold(title, h("ul", lines.map((text) => h("li", text))));
  return [folded("These give access too", OtherRights), folded("Functions and runners", ServiceRoles)];
}

export async function grantsCard() {
  const both = async () => h(".stack", await Promise.all([list(), otherRights()]));
  const [granter, content] = await Promise.all([grantButton(), attempt(both)]);
  return card("Grants", granter, content, h("small", "A secret's Permissions tab shows everybody who has access to it."));
}
