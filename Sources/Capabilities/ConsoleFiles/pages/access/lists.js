// Lists the account's grants, users, groups, roles, policies and sign-in sessions.

import { iam } from "../api/services.js";
import { areaTabs, offeredDestinations } from "../navigation.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, input } from "../ui/forms.js";
import { address, ago, card, heading, link, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { grantsCard } from "./grants.js";
import { identityPage } from "./identity.js";
import { identityLink, listAll, policyLink } from "./names.js";
import { managedPolicyPage } from "./policies.js";
import { required } from "./policy-card.js";
import { policyEditor } from "./policy-editor.js";
import { matches, searchable } from "./search.js";
import { sessionsCard } from "./sessions.js";
import { usersTable } from "./users.js";

/** `one` and `many` are also used to build the names of IAM operations and members. */
const KINDS = {
  users: { one: "User", many: "Users", about: "A user is a person or a program with access keys of its own." },
  groups: { one: "Group", many: "Groups", about: "A group gives its policies to all of its users." },
  roles: { one: "Role", many: "Roles", about: "A role gives temporary credentials to the principals that it trusts." },
  policies: { one: "Policy", many: "Policies", about: "A policy says what is allowed, and can be attached to many." },
};

export async function accessPage(path, id) {
  if (path === "sessions") return framed(path, await sessionsCard());
  if (!Object.hasOwn(KINDS, path)) return framed("", await grantsCard());
  const kind = { ...KINDS[path], path, noun: KINDS[path].one.toLowerCase() };
  if (id) return path === "policies" ? managedPolicyPage(id) : identityPage(kind, id);
  const creator = button(`Create ${kind.noun}`, () => create(kind), { tone: "primary", needs: [`iam:Create${kind.one}`] });
  return framed(path, card(kind.many, creator, await attempt(() => list(kind))));
}

async function framed(path, content) {
  const own = (await offeredDestinations()).find((each) => each.path[0] === "access" && each.path.length === 3);
  return [
    heading("Access", { below: "Who may do what in this account.", actions: own && link(own.title, ...own.path) }),
    await areaTabs("Kinds", "access", path),
    content,
  ];
}

const nameOf = (kind, thing) => thing[`${kind.one}Name`];
const idOf = (kind, thing) => (kind.one === "Policy" ? thing.Arn : nameOf(kind, thing));

async function list(kind) {
  const things = await listAll(kind.many);
  const columns = {
    Name: (thing) => (kind.one === "Policy" ? policyLink(thing.PolicyName, thing.Arn) : identityLink(kind.one, nameOf(kind, thing))),
    ARN: (thing) => h("code", thing.Arn),
    Created: (thing) => ago(thing.CreateDate),
  };
  const draw = kind.one === "User" ? usersTable() : (rows, whenEmpty) => table(rows, columns, whenEmpty);
  const [all, noun] = [things.length.toLocaleString("en"), things.length === 1 ? kind.noun : kind.path];
  return searchable(`Search ${kind.path}`, {
    find: (text) => things.filter((thing) => matches(text, nameOf(kind, thing))),
    draw: (rows, text) => draw(rows, text ? `No ${kind.noun} matches.` : `No ${kind.path} yet. ${kind.about}`),
    total: (rows) => `${rows.length < things.length ? `${rows.length.toLocaleString("en")} of ` : ""}${all} ${noun}`,
    pageSize: kind.one === "User" ? 20 : 50,
  });
}

const DOCUMENTS = {
  Role: { member: "AssumeRolePolicyDocument", label: "Trust policy", use: "trust", hint: "Who may assume the role." },
  Policy: { member: "PolicyDocument", label: "Policy", use: "identity" },
};

function create(kind) {
  const [name, policy] = [input({ required: true }), DOCUMENTS[kind.one]];
  const editor = policy && policyEditor(policy.label, "", policy);
  let made;

  async function send(members) {
    made = (await iam(`Create${kind.one}`, { [`${kind.one}Name`]: name.value.trim(), ...members }))[kind.one];
  }

  ask({
    title: `Create a ${kind.noun}`,
    content: [field("Name", name, kind.about), editor?.element],
    label: "Create",
    change: () => (editor ? editor.send((text) => send({ [policy.member]: required(text) })) : send()),
    done: `The ${kind.noun} is created.`,
    next: () => address("access", kind.path, idOf(kind, made)),
  });
}
