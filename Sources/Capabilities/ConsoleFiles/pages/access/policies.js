// The policies of a user, group or role, and the page of a managed policy.

import { missingRight } from "../api/rights.js";
import { all, iam, ifAllowed } from "../api/services.js";
import { accountOf } from "../api/session.js";
import { ask, button, tell } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, input, suggestions } from "../ui/forms.js";
import { address, card, heading, inPages, link, rowActions, table, time } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";
import { grantHolderButton } from "./grant.js";
import { identityLink, listAll, mapInTurns, policyLink } from "./names.js";
import { documentCard, editDocument, ifUnchanged, managedText, required } from "./policy-card.js";
import { policyEditor, policyView } from "./policy-editor.js";
import { summary } from "./policy-summary.js";

/** Each policy on a page costs one or two calls. */
const PAGE_SIZE = 20;
const VERSIONS_MAX = 5;

function removal(label, name, consequence, change, { needs, next }) {
  const question = { title: `${label} ${name}?`, content: h("p", consequence), label, tone: "bad", change, done: `${name} is removed.`, next };
  return button(label, () => ask(question), { of: name, tone: "bad", needs });
}

/**
 * Calls an IAM policy operation on a holder; `verb` is Put, Get, Attach and so on. A holder has a `kind` (User, Group
 * or Role), a `name`, and an `arn` if the caller may see it.
 */
const onPolicy = ({ kind, name }, verb, members) => iam(`${verb}${kind}Policy`, { [`${kind}Name`]: name, ...members });
const rightTo = ({ kind, arn }, verb) => [`iam:${verb}${kind}Policy`, arn];
const inlineNames = ({ kind, name }) => all(iam, `List${kind}Policies`, "PolicyNames", { [`${kind}Name`]: name });

async function textOf({ holder, PolicyName, PolicyArn }) {
  return PolicyArn ? managedText(PolicyArn) : decodeURIComponent((await onPolicy(holder, "Get", { PolicyName })).PolicyDocument);
}

/** Returns the holder's attached and inline policies, as two `Promise.allSettled` results. */
function policyLists(holder) {
  const attached = all(iam, `ListAttached${holder.kind}Policies`, "AttachedPolicies", { [`${holder.kind}Name`]: holder.name });
  return Promise.allSettled([
    attached.then((policies) => policies.map((policy) => ({ ...policy, holder }))),
    inlineNames(holder).then((names) => names.map((PolicyName) => ({ PolicyName, holder }))),
  ]);
}

/** Returns the `policyLists` results for all of a user's groups. */
function listsOfGroups(groups) {
  return groups.then(
    async (found) => (await mapInTurns(found, ({ GroupName }) => policyLists({ kind: "Group", name: GroupName }))).flat(),
    (reason) => [{ reason }],
  );
}

function actions(policy) {
  const { holder, PolicyName, PolicyArn } = policy;
  const remove = (verb, members) =>
    removal(verb, PolicyName, "What it allows or denies ends at once.", () => onPolicy(holder, verb, members), { needs: rightTo(holder, verb) });
  if (PolicyArn) return remove("Detach", { PolicyArn });
  const save = (PolicyDocument, members) => onPolicy(holder, "Put", { PolicyName, PolicyDocument, ...members });
  const editing = { use: "identity", needs: rightTo(holder, "Put") };
  async function open() {
    const text = await textOf(policy);
    if (await missingRight(editing.needs)) tell(PolicyName, policyView(text));
    else editDocument(PolicyName, text, save, editing);
  }
  return [button("Open", open, { of: PolicyName, needs: rightTo(holder, "Get") }), remove("Delete", { PolicyName })];
}

/** Returns the card that lists a holder's policies. For a user, `groups` is a promise of the user's groups. */
export async function policiesCard(holder, groups) {
  const origin = (policy) => policy.holder !== holder && [", through the group ", identityLink("Group", policy.holder.name)];
  const columns = {
    Name: (policy) => [
      policy.PolicyArn ? policyLink(policy.PolicyName, policy.PolicyArn) : policy.PolicyName,
      h("small", policy.PolicyArn ? "Attached" : "Inline", origin(policy)),
    ],
    Effect: ({ effect }) => effect,
    // A group's policies can be edited only on the group's page, since they apply to all its users.
    Actions: (policy) => (policy.holder === holder ? rowActions(actions(policy)) : ""),
  };
  const effectOf = async (policy) => (await ifAllowed(textOf(policy).then(summary))) ?? h("span.quiet", "You may not see this");
  const withEffect = async (policy) => ({ ...policy, effect: await attempt(() => effectOf(policy)) });
  const lists = (await Promise.all([policyLists(holder), groups ? listsOfGroups(groups) : []])).flat();
  const refusals = new Map(lists.flatMap(({ reason }) => (reason ? [[reason.message, reason]] : [])));
  const problems = [...refusals.values()].map((reason) => problem(reason));
  const whenEmpty = problems.length ? "None that you can see." : "No policies. Nothing is allowed until one says so.";
  const draw = async (policies) => table(await mapInTurns(policies, withEffect), columns, whenEmpty);
  const buttons = [
    grantHolderButton(holder),
    button("Attach a policy", () => attach(holder), { needs: rightTo(holder, "Attach") }),
    button("Write a policy", () => write(holder), { needs: [rightTo(holder, "Put"), [`iam:List${holder.kind}Policies`, holder.arn]] }),
  ];
  return card("Policies", buttons, h(".policies", await inPages(lists.flatMap(({ value }) => value ?? []), PAGE_SIZE, draw)), problems);
}

function attach(holder) {
  const arn = input({ required: true });
  const known = listAll("Policies").then((policies) => policies.map((policy) => policy.Arn));
  ask({
    title: "Attach a policy",
    content: [field("ARN of the policy", arn), suggestions(arn, known)],
    label: "Attach",
    change: () => onPolicy(holder, "Attach", { PolicyArn: arn.value.trim() }),
    done: "The policy is attached.",
  });
}

function write(holder) {
  const [name, editor] = [input({ required: true }), policyEditor("Policy", "", { use: "identity" })];
  async function put(text) {
    const [PolicyName, PolicyDocument] = [name.value.trim(), required(text)];
    // IAM would silently overwrite an inline policy of the same name.
    const taken = (await inlineNames(holder)).find((each) => each.toLowerCase() === PolicyName.toLowerCase());
    if (taken) throw new Error(`${holder.name} has a policy ${taken} already. Choose another name, or open that policy.`);
    await onPolicy(holder, "Put", { PolicyName, PolicyDocument, ...(await ifUnchanged()) });
  }
  ask({ title: "Write a policy", content: [field("Name", name), editor.element], change: () => editor.send(put), done: "The policy is saved." });
}

const versionsOf = (PolicyArn) => all(iam, "ListPolicyVersions", "Versions", { PolicyArn });

async function requireRoom(PolicyArn) {
  const versions = await ifAllowed(versionsOf(PolicyArn));
  if (versions?.length >= VERSIONS_MAX) throw new Error(`A policy can have ${VERSIONS_MAX} versions. Delete an older version, then edit again.`);
}

export async function managedPolicyPage(PolicyArn) {
  const [name, isOwn] = [PolicyArn.split("/").at(-1), accountOf(PolicyArn) !== "aws"];
  const text = await managedText(PolicyArn);
  const save = (PolicyDocument, members) => iam("CreatePolicyVersion", { PolicyArn, PolicyDocument, SetAsDefault: true, ...members });
  const editing = { use: "identity", needs: ["iam:CreatePolicyVersion", PolicyArn] };
  const consequence = "This cannot be undone. Detach it from everybody and delete its older versions first.";
  const removing = { needs: ["iam:DeletePolicy", PolicyArn], next: () => address("access", "policies") };
  const remove = isOwn && removal("Delete", name, consequence, () => iam("DeletePolicy", { PolicyArn }), removing);
  return [
    heading(name, { above: link("All policies", "access", "policies"), below: PolicyArn, actions: remove }),
    documentCard("Policy", text, isOwn && save, { ...editing, check: () => requireRoom(PolicyArn) }),
    isOwn && card("Older versions", [], await attempt(() => olderVersions(PolicyArn))),
  ];
}

async function olderVersions(PolicyArn) {
  const versions = await versionsOf(PolicyArn);
  const needs = ["iam:DeletePolicyVersion", PolicyArn];
  const remove = (VersionId) =>
    removal("Delete", VersionId, "This version is not in effect.", () => iam("DeletePolicyVersion", { PolicyArn, VersionId }), { needs });
  const columns = {
    Version: (each) => each.VersionId,
    Created: (each) => time(each.CreateDate),
    Actions: (each) => rowActions(remove(each.VersionId)),
  };
  const whenEmpty = `None. Each edit keeps the text before it. With ${VERSIONS_MAX - 1} older versions, you must delete one before the next edit.`;
  return table(versions.filter((each) => each.IsDefaultVersion !== "true"), columns, whenEmpty);
}
