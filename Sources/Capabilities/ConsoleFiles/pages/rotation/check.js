// Tests a rotation function and its login, as `conclave rotation check` does. No password is changed.

import { parseDenial } from "../api/denial.js";
import { now } from "../api/node.js";
import { conclave } from "../api/services.js";
import { button } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { ago } from "../ui/layout.js";
import { permitRotation } from "./lambda.js";
import { extendRole, hasOwnRole } from "./role.js";
import { knownRunners, runnerNotice } from "./runners.js";

const POLL_MILLISECONDS = 500;
/** A connected runner has taken the check by then. */
const POLLS_BEFORE_ADVICE = 4;
/** Advice for each stage at which a built-in database function can fail. */
const ADVICE = {
  secret: "Edit the secret's value, then check again.",
  network: "Check host, port and firewall. The runner connects to the server, not the nodes.",
  connection: "Check the server's certificate, and the runner's --trust-file.",
  login: "Check the user, the password and the database in the secret, and whom the server admits.",
  rights: "Check the rights of the user or the administrator on the server.",
};

/** Renders the error of a failed step or check. */
export function errorText({ Detail, Report }) {
  const advice = ADVICE[Report?.FailedStage];
  return [h("p", h("code", Detail)), advice && h("p", advice)];
}

export const checkNeeds = (secret, functionARN) => [["conclave:TestRotation", secret.ARN], ["lambda:InvokeFunction", functionARN]];

/**
 * Starts a check and returns the version ID that its events carry. Without `FunctionName`, checks the secret's current
 * function. `Login` is a planned binding, which the check accepts in place of the present one.
 */
export async function startCheck(secret, FunctionName, Login) {
  return (await conclave("TestRotation", { SecretId: secret.ARN, FunctionName, Login, WhileFailing: "Check" })).VersionId;
}

/** Returns a check's final event, or undefined while the check is still running. */
function resultOf(rotation, version) {
  const last = rotation.Events.findLast((event) => event.VersionId === version && event.Kind.startsWith("test"));
  if (rotation.Checking || last?.Kind === "testStarted") return undefined;
  return last ?? { Kind: "testFailed", Date: now() / 1000, Detail: "Newer events have replaced the result. Check again." };
}

/** Renders the result of an earlier check. A success is not green, since the database may have changed since. */
export function resultNotice({ Kind, Detail, Date, Report }) {
  if (Kind === "testSucceeded") return notice("", ["The check passed ", ago(Date), "."], Detail && h("p", Detail));
  return notice("bad", ["The check failed ", ago(Date), "."], errorText({ Detail, Report }));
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
 * Checks the login with the function `fn`, and shows the progress in `place`, which is part of a form. Throws unless a
 * rotation can succeed; the error may have a `view` to show. Gives up once `isWanted` returns false.
 */
export async function checkLogin(secret, fn, binding, place, isWanted) {
  const SecretId = secret.ARN;
  const version = await startCheck(secret, fn.FunctionName, binding).catch((error) => {
    throw Object.assign(error, { view: remedy(error, secret, fn, () => place.closest("form").requestSubmit()) });
  });
  fill(place, notice("", "Checking. No password changes meanwhile."));
  for (let polls = 1; ; polls++) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MILLISECONDS));
    const rotation = await conclave("DescribeRotation", { SecretId });
    const result = resultOf(rotation, version);
    if (result?.Kind === "testSucceeded" || result?.Report?.Refusal === "repairable") return;
    if (result) {
      const view = notice("bad", "The check failed, so nothing has changed.", errorText(result));
      throw Object.assign(new Error(result.Detail), { view, failedStage: result.Report?.FailedStage });
    }
    if (!isWanted()) {
      // A waiting check would otherwise run later. With `Checking`, the version belongs to a real rotation.
      if (!rotation.Checking && rotation.VersionId === version) await conclave("AbandonRotation", { SecretId }).catch(() => {});
      throw new Error("The set-up was cancelled.");
    }
    if (polls === POLLS_BEFORE_ADVICE && rotation.State === "waiting") {
      place.append(h("div", runnerNotice(await knownRunners(), { name: fn.FunctionName, fn, isWaiting: true })));
      place.scrollIntoView({ block: "nearest" });
    }
  }
}
