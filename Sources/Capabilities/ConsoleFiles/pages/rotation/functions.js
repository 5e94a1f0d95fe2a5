// The functions of the account.

import { ifAllowed } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { ago, badge, card, count, inPages, link, rowActions, table } from "../ui/layout.js";
import { kindInWords } from "./kinds.js";
import { deleteFunction, functionName, listFunctions } from "./lambda.js";
import { hasOwnRole } from "./role.js";
import { hasRunner, knownRunners, runnerNotice } from "./runners.js";
import { someRotations, usesFunction } from "./state.js";

const PAGE_SIZE = 50;

const usersOf = (fn, rotations) => rotations.filter((each) => usesFunction(each) && functionName(each.RotationLambdaARN) === fn.FunctionName);

function howToFree({ State, VersionId }) {
  if (State === "paused") return "That rotation is paused midway. Resume or abandon it first, on the secret's Rotation tab.";
  if (VersionId) return "Let the present rotation finish, or abandon it. Then give that secret another function, or turn its rotation off.";
  return "Give that secret another function first, or turn its rotation off.";
}

async function refuseIfUsed(fn) {
  for (let page = await someRotations(); ; page = await someRotations(page.next)) {
    const [user] = usersOf(fn, page.rotations);
    if (user) throw new Error(`${fn.FunctionName} rotates ${user.Name}. ${howToFree(user)}`);
    if (!page.next) return;
  }
}

function deleteButton(fn) {
  const ofRole = hasOwnRole(fn) ? ["GetRole", "DeleteRolePolicy", "DeleteRole"] : [];
  const needs = [["lambda:DeleteFunction", fn.FunctionArn], ["conclave:ListRotations"], ...ofRole.map((action) => [`iam:${action}`, fn.Role])];
  const remove = () =>
    ask({
      title: `Delete ${fn.FunctionName}?`,
      content: h("p", hasOwnRole(fn) ? "The function and its role are deleted." : "The function is deleted. Its role stays."),
      label: "Delete",
      tone: "bad",
      change: () => refuseIfUsed(fn).then(() => deleteFunction(fn)),
      done: "The function is deleted.",
    });
  return button("Delete", remove, { of: fn.FunctionName, tone: "bad", needs });
}

export async function functionsView() {
  const [functions, known, listed] = await Promise.all([listFunctions(), knownRunners(), ifAllowed(someRotations())]);

  function rotates(fn) {
    const users = usersOf(fn, listed.rotations);
    return users.length === 1 ? link(users[0].Name, "secrets", users[0].Name, "rotation") : count(users.length, "secret");
  }

  function runner(fn) {
    const isThere = hasRunner(known, fn.FunctionName);
    return isThere === undefined ? badge("Unknown") : isThere ? badge("Available") : badge("No runner", "warn");
  }

  const roleName = (fn) => fn.Role.split("/").at(-1);
  const columns = {
    Function: (fn) => h("div", h("strong", fn.FunctionName), h("small", kindInWords(fn))),
    // Show the column only if all rotations are loaded, since a partial count would mislead.
    ...(listed && !listed.next && { Rotates: rotates }),
    Role: (fn) => link(roleName(fn), "access", "roles", roleName(fn)),
    Runner: runner,
    Changed: (fn) => ago(fn.LastModified),
    Actions: (fn) => rowActions(deleteButton(fn)),
  };
  const draw = (rows) => table(rows, columns, "There is no function yet. Setting up a rotation creates one.");
  return [functions.length > 0 && runnerNotice(known), card("Functions", [], await inPages(functions, PAGE_SIZE, draw))];
}
