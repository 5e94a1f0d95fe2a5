// Tests a rotation function and its login, as `conclave rotation check` does. No password is changed.

import { parseDenial } from "../api/denial.js";
import { now } from "../api/node.js";
import { conclave } from "../api/services.js";
import { button } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { ago, live } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { permitRotation } from "./lambda.js";
import { extendRole, hasOwnRole } from "./role.js";
import { knownRunners, runnerNotice } from "./runners.js";

/** Maps phrases in the built-in functions' error messages to advice. */
const ADVICE = {
  "The secret cannot be rotated": "Edit the secret's value, then check again.",
  "The secret does not hold a JSON": "Store a JSON object. For a random plain value, create another function that replaces the whole value.",
  "Network failed": "Check host, port and firewall. The runner connects to the server, not the nodes.",
  "Connection failed": "Check the server's certificate, and the runner's --trust-file.",
  "Login failed": "Check the user, the password and the database in the secret, and whom the server admits.",
  "Rights failed": "Check the rights of the user or the administrator on the server.",
};

export function errorText(detail) {
  const advice = Object.entries(ADVICE).find(([words]) => detail.includes(words))?.[1];
  return [h("p", h("code", detail)), advice && h("p", advice)];
}

export const checkNeeds = (secret, functionARN) => [["conclave:TestRotation", secret.ARN], ["lambda:InvokeFunction", functionARN]];

/**
 * Starts a check and returns the version ID that its events carry. Without `FunctionName`, checks the secret's current
 * function.
 */
export async function startCheck(secret, FunctionName) {
  return (await conclave("TestRotation", { SecretId: secret.ARN, FunctionName, WhileFailing: "Check" })).VersionId;
}

/** Returns a check's final event, or undefined while the check is still running. */
function resultOf(rotation, version) {
  const last = rotation.Events.findLast((event) => event.VersionId === version && event.Kind.startsWith("test"));
  if (rotation.Checking || last?.Kind === "testStarted") return undefined;
  return last ?? { Kind: "testFailed", Date: now() / 1000, Detail: "Newer events have replaced the result. Check again." };
}

/**
 * Renders a check's result. `isFresh` means that the caller has just run the check. An earlier success may apply to
 * another function or value, so it is not shown in green.
 */
export function resultNotice({ Kind, Detail, Date }, { isFresh } = {}) {
  if (Kind === "testSucceeded") return notice(isFresh ? "good" : "", ["The check passed ", ago(Date), "."], Detail && h("p", Detail));
  return notice("bad", ["The check failed ", ago(Date), "."], errorText(Detail));
}

/**
 * Offers a fix for an access denial that the console can repair: the function may have been created for other secrets,
 * or its setup may be incomplete.
 */
function remedy(error, secret, fn, again) {
  const offer = (label, needs, change) => button(label, () => change().then(again), { needs });
  if (error.code !== "AccessDenied") return undefined;
  if (parseDenial(error.message).isByFunctionPolicy) {
    const permit = offer("Let Secrets Manager invoke it", ["lambda:AddPermission", fn.FunctionArn], () => permitRotation(fn.FunctionName));
    return [notice("bad", "Secrets Manager may not invoke the function.", h("p", error.message)), permit];
  }
  if (!fn.Role || parseDenial(error.message).role !== fn.Role.split("/").at(-1)) return undefined;
  const needs = [["iam:GetRolePolicy", fn.Role], ["iam:PutRolePolicy", fn.Role]];
  const extend = hasOwnRole(fn) && offer("Let it rotate this secret", needs, () => extendRole(fn.FunctionName, secret.Name));
  return [notice("bad", "The function's role may not rotate this secret.", h("p", h("code", error.message))), extend];
}

/**
 * Creates the check's button and result area. `fn` has at least `FunctionName` and `FunctionArn`. `onResult` receives
 * whether the latest check passed.
 */
export async function checker(secret, fn, onResult) {
  const place = h(".stack.outcome", { role: "status" });
  let isKnown;
  const runners = await live(knownRunners, drawRunners, Boolean);

  function drawRunners(known) {
    isKnown = Boolean(known);
    return runnerNotice(known, { name: fn.FunctionName, fn });
  }

  function draw({ result, state }) {
    onResult(result?.Kind === "testSucceeded");
    if (result) return resultNotice(result, { isFresh: true });
    if (state === "running") return notice("", "A runner is checking the login.");
    return [notice("", "The check waits for a runner."), !isKnown && runnerNotice(undefined, { fn, isWaiting: true })];
  }

  async function run() {
    onResult(false);
    try {
      const version = await startCheck(secret, fn.FunctionName);
      const load = async () => {
        const rotation = await conclave("DescribeRotation", { SecretId: secret.ARN });
        return { result: resultOf(rotation, version), state: rotation.State };
      };
      fill(place, await live(load, draw, ({ result }) => !result));
    } catch (error) {
      fill(place, remedy(error, secret, fn, run) ?? problem(error));
    }
  }

  const needs = [...checkNeeds(secret, fn.FunctionArn), ["conclave:DescribeRotation", secret.ARN]];
  return { content: [runners, place], starter: button("Check the login", run, { tone: "primary", needs }) };
}
