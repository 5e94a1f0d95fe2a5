// Applies a rotation's set-up: registers the function, has it checked, binds the login, and starts.

import { forgetRights, missingRight } from "../api/rights.js";
import { conclave, secrets } from "../api/services.js";
import { createFunction, creationNeeds, deleteFunction, findFunction, functionName } from "./lambda.js";
import { lockoutCause } from "./plan.js";
import { arnOf } from "./role.js";
import { rotate } from "./schedule-editor.js";

/**
 * @import { Plan } from "./plan.js"
 * @typedef {{ ARN: string, RotationLambdaARN?: string }} Secret
 * @typedef {{ FunctionName: string, FunctionArn: string }} LambdaFunction
 *
 * @typedef {object} Creation
 * @property {string} name
 * @property {string} kind
 * @property {Record<string, string>} variables
 * @property {string} role The ARN of the caller's own role, or an empty string.
 * @property {string[]} rotating
 * @property {string[]} reading
 * @property {boolean | undefined} isPlanned
 *
 * @typedef {object} Setup
 * @property {Creation} [creation] The function to register.
 * @property {LambdaFunction} existing The function to use, unless there is one to register.
 * @property {string} [replaced] The name of a function to delete after the switch.
 * @property {object} [binding] The planned login, to bind together with the function.
 * @property {boolean} [isForced] Lets the rotation lock out holders and copies.
 * @property {boolean} checks Whether `verify` checks the login.
 * @property {(fn: LambdaFunction) => Promise<void>} verify Throws to prevent the switch.
 * @property {{ RotateImmediately?: boolean }} rules Members of the RotateSecret request.
 */

/** The errors after which the request may still take effect. */
const UNCERTAIN = ["NoAnswer", "InternalServiceError"];

/**
 * Returns the plan of a rotation with the given function. A caller who may not read the value only learns its holders,
 * and how many copies it has.
 * @param {Secret} secret
 * @param {string | undefined} FunctionName
 * @param {{ Force?: boolean, EndPrevious?: boolean }} [members] `Force` records in the audit trail what is locked out.
 * @returns {Promise<Plan | undefined>}
 */
export async function planWith({ ARN }, FunctionName, members) {
  if (!FunctionName) return undefined;
  if (!(await missingRight(["secretsmanager:GetSecretValue", ARN]))) {
    try {
      return await conclave("PlanRotation", { SecretId: ARN, FunctionName, ...members });
    } catch (/** @type {any} */ error) {
      // The value's KMS key can be closed to the caller.
      if (!["AccessDenied", "DecryptionFailure"].includes(error.code)) throw error;
    }
  }
  const described = await secrets("DescribeSecret", { SecretId: ARN, ListDependants: true, ...members });
  return { ...described, Status: "unchanged", UnreadableCopies: described.CopyCount };
}

/** @type {(plan: Plan | undefined, advice: string) => void} */
export function refuseLockout(plan, advice) {
  const cause = lockoutCause(plan);
  if (cause) throw new Error(`Nothing was rotated, since ${cause}. ${advice}`);
}

/**
 * Calls RotateSecret, unless that would now rotate an unconfirmed login, or lock out a holder or a copy of the login.
 * @param {Secret} secret
 * @param {{ RotationLambdaARN?: string, RotateImmediately?: boolean }} members
 * @param {boolean} [Force] Allows the lockout.
 * @param {(plan?: Plan) => void} [show] Shows the plan, in a dialog that offers to force the rotation.
 */
export async function rotateAsPlanned(secret, members, Force, show) {
  const fn = members.RotationLambdaARN ?? secret.RotationLambdaARN;
  const plan = members.RotateImmediately === false ? undefined : await planWith(secret, fn, { Force });
  if (plan?.Login && plan.Status !== "unchanged") {
    throw new Error(
      `Nothing was rotated. ${plan.Refusal?.Message ?? "The login has changed."} Open the set-up to see the plan.`,
    );
  }
  show?.(plan);
  const advice = show ? "Follow the advice above." : "Save without rotating; Rotate now then shows your choices.";
  if (!Force) refuseLockout(plan, advice);
  await rotate(secret.ARN, { ...members, UnlessInUse: !Force });
}

/**
 * @param {Secret} secret
 * @param {Setup} setup
 */
async function refuseWithoutRights({ ARN }, { creation, existing, checks }) {
  const needs = [
    ["secretsmanager:RotateSecret", ARN],
    ["lambda:InvokeFunction", creation ? arnOf("lambda", `function:${creation.name}`) : existing.FunctionArn],
    ...(checks ? ["TestRotation", "DescribeRotation"].map((action) => [`conclave:${action}`, ARN]) : []),
    ...(creation ? creationNeeds(creation) : []),
  ];
  // The rights may have been granted since the last attempt.
  forgetRights();
  const missing = (await Promise.all(needs.map(missingRight))).filter(Boolean);
  if (missing.length) throw new Error(`Nothing was changed. Ask an administrator for ${missing.join(", ")}.`);
}

/**
 * Deletes a function unless the secret uses it, as it does if somebody else has applied the same plan meanwhile.
 * Returns a warning if the deletion fails, and else an empty string.
 * @param {Secret} secret
 * @param {string} name
 */
async function removeUnused({ ARN }, name) {
  try {
    const { RotationLambdaARN = "" } = await secrets("DescribeSecret", { SecretId: ARN });
    const fn = functionName(RotationLambdaARN) !== name && (await findFunction(name));
    if (fn) await deleteFunction(fn);
    return "";
  } catch {
    return `The unused function ${name} could not be removed. Delete it under Rotation, Functions.`;
  }
}

/**
 * Returns a warning about the replaced function, or an empty string. After a failure it removes the function that it
 * has registered; if it cannot, the error has a `warning`.
 * @param {Secret} secret
 * @param {Setup} setup
 */
export async function applySetup(secret, setup) {
  const { creation, existing, replaced, binding, checks, verify, rules, isForced } = setup;
  await refuseWithoutRights(secret, setup);
  const fn = creation ? await createFunction(creation) : existing;
  let isSent = false;
  try {
    await verify(fn);
    isSent = true;
    if (binding) {
      await conclave("BindLogin", { SecretId: secret.ARN, FunctionName: fn.FunctionArn, Login: binding });
      secret.RotationLambdaARN = fn.FunctionArn;
    }
    const members = { RotationLambdaARN: fn.FunctionArn, ...rules };
    if (checks || creation) await rotate(secret.ARN, { ...members, UnlessInUse: !isForced });
    else await rotateAsPlanned(secret, members, isForced);
  } catch (/** @type {any} */ error) {
    const mayBeInUse = isSent && UNCERTAIN.includes(error.code);
    if (creation && !mayBeInUse) error.warning = await removeUnused(secret, fn.FunctionName);
    throw error;
  }
  return replaced ? removeUnused(secret, replaced) : "";
}
