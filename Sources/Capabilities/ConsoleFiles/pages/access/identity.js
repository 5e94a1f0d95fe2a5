// The page of a user, a group or a role.

import { all, iam } from "../api/services.js";
import { ask, button, changeButton } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, input, suggestions } from "../ui/forms.js";
import { address, card, heading, inPages, link, rowActions, table } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";
import { accessKeysCard } from "./access-keys.js";
import { identityLink, listAll } from "./names.js";
import { policiesCard } from "./policies.js";
import { documentCard } from "./policy-card.js";
import { simulatorCard } from "./simulator.js";

export async function identityPage(kind, name) {
  const who = { [`${kind.one}Name`]: name };
  const { [kind.one]: identity, refusal } = await iam(`Get${kind.one}`, who).catch((error) => {
    if (error.code !== "AccessDenied") throw error;
    return { refusal: problem(error) };
  });
  const holder = { kind: kind.one, name, arn: identity?.Arn };
  const groups = kind.one === "User" && all(iam, "ListGroupsForUser", "Groups", who);
  const cards = await Promise.all([
    policiesCard(holder, groups),
    groups && groupsCard(name, groups),
    kind.one === "User" && accessKeysCard(holder),
    kind.one === "Group" && membersCard(name),
    kind.one === "Role" && (refusal ?? trustCard(identity)),
    kind.one !== "Group" && identity && simulatorCard({ principal: identity.Arn }),
  ]);
  const remove = () =>
    ask({
      title: `Delete ${name}?`,
      content: h("p", "This cannot be undone. Its policies, keys and memberships must be removed first."),
      label: "Delete",
      tone: "bad",
      change: () => iam(`Delete${kind.one}`, who),
      done: `The ${kind.noun} is deleted.`,
      next: () => address("access", kind.path),
    });
  const actions = button(`Delete ${kind.noun}`, remove, { tone: "bad", needs: [`iam:Delete${kind.one}`, holder.arn] });
  return [heading(name, { above: link(`All ${kind.path}`, "access", kind.path), below: identity?.Arn, actions }), cards];
}

function trustCard(role) {
  const { RoleName, Arn } = role;
  const save = (PolicyDocument, members) => iam("UpdateAssumeRolePolicy", { RoleName, PolicyDocument, ...members });
  const text = decodeURIComponent(role.AssumeRolePolicyDocument);
  return documentCard("Trust policy", text, save, { use: "trust", needs: ["iam:UpdateAssumeRolePolicy", Arn] });
}

async function groupsCard(UserName, groups) {
  function leaveButton({ GroupName, Arn }) {
    const leave = () => iam("RemoveUserFromGroup", { UserName, GroupName });
    return changeButton("Leave", leave, "The user has left the group.", { of: GroupName, needs: ["iam:RemoveUserFromGroup", Arn] });
  }
  const columns = { Name: ({ GroupName }) => identityLink("Group", GroupName), Actions: (group) => rowActions(leaveButton(group)) };
  const list = await attempt(async () => table(await groups, columns, "In no group."));
  return card("Groups", button("Add to a group", () => join(UserName), { needs: ["iam:AddUserToGroup"] }), list);
}

function join(UserName) {
  const group = input({ required: true });
  const names = listAll("Groups").then((groups) => groups.map((each) => each.GroupName));
  ask({
    title: `Add ${UserName} to a group`,
    content: [field("Group", group), suggestions(group, names)],
    label: "Add",
    change: () => iam("AddUserToGroup", { UserName, GroupName: group.value.trim() }),
    done: "The user is in the group.",
  });
}

async function membersCard(GroupName) {
  const columns = { Name: ({ UserName }) => identityLink("User", UserName) };
  const draw = (users) => table(users, columns, "No users. Add one on that user's page.");
  return card("Users", [], await attempt(async () => inPages(await all(iam, "GetGroup", "Users", { GroupName, MaxItems: 1000 }), 50, draw)));
}
