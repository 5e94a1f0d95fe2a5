// Manages functions with the same Lambda API calls as `conclave function`.

import { parseARN } from "../api/arn.js";
import { call } from "../api/client.js";
import { missingRight } from "../api/rights.js";
import { all, unless } from "../api/services.js";
import { arnOf, hasOwnRole, makeRole, removeRole, roleARN } from "./role.js";

/** Valid names contain no characters that need URL encoding. */
export const NAME_PATTERN = "[A-Za-z0-9_\\-]{1,64}";

const lambda = (action, method, path, members, query = "") =>
  call({ service: "lambda", action, method, path: `/2015-03-31/functions${path}`, query, body: members && JSON.stringify(members) });

export const functionName = (nameOrARN) => parseARN(nameOrARN).resource?.match(/^function:([^:]+)/)?.[1] ?? nameOrARN;

export function listFunctions() {
  const page = (action, { Marker }) => lambda(action, "GET", "", undefined, Marker && `Marker=${Marker}`);
  return all(page, "ListFunctions", "Functions");
}

/**
 * Lists functions for pages that can do without them. Skips the call if it would be denied, since such denials would
 * bury the important ones in the audit trail.
 */
export const functionsIfAllowed = async () => ((await missingRight(["lambda:ListFunctions", "*"])) ? [] : listFunctions().catch(() => []));

/** Returns a function's configuration, or undefined if the function does not exist. */
export async function findFunction(name) {
  if (!new RegExp(`^${NAME_PATTERN}$`).test(name)) return undefined;
  return unless("ResourceNotFound", lambda("GetFunctionConfiguration", "GET", `/${name}/configuration`));
}

export function permitRotation(name) {
  const permission = { StatementId: "rotation", Action: "lambda:InvokeFunction", Principal: "secretsmanager.amazonaws.com" };
  return lambda("AddPermission", "POST", `/${name}/policy`, permission);
}

/** Returns the permissions that `createFunction` needs. */
export function creationNeeds({ name, role }) {
  const ofRole = ["PassRole", ...(role ? [] : ["CreateRole", "GetRole", "UpdateAssumeRolePolicy", "PutRolePolicy"])];
  return [
    ...["GetFunctionConfiguration", "CreateFunction", "AddPermission"].map((action) => [`lambda:${action}`, arnOf("lambda", `function:${name}`)]),
    ...ofRole.map((action) => [`iam:${action}`, role || roleARN(name)]),
  ];
}

const settingsOf = ({ Handler, Role, Environment }) => JSON.stringify([Handler, Role, Object.entries(Environment?.Variables ?? {}).sort()]);

/**
 * Creates the function, its role (unless `role` names one), and the invoke permission for Secrets Manager, and returns
 * the function's configuration. Rolls these back on failure.
 *
 * The name of a function that `isPlanned` belongs to one secret, so an equal function of that name is left from an
 * interrupted set-up, and is completed.
 */
export async function createFunction({ name, kind, variables, role, rotating, reading, isPlanned }) {
  const settings = { Handler: `conclave.${kind}`, Role: role || roleARN(name), Environment: { Variables: variables } };
  const found = await findFunction(name);
  if (found && !(isPlanned && settingsOf(found) === settingsOf(settings))) {
    throw new Error(`Another function is called ${name}. ${isPlanned ? "Delete it under Rotation, Functions" : "Choose another name under More settings"}.`);
  }
  try {
    if (!role) await makeRole(name, rotating, reading, variables?.LOGIN_COPIES?.split(","));
    const fn = found ?? (await lambda("CreateFunction", "POST", "", { FunctionName: name, Runtime: "provided.al2023", Timeout: 30, MemorySize: 256, Code: {}, ...settings }));
    // A conflict means that the permission exists.
    await unless("ResourceConflict", permitRotation(name)).catch(async (error) => {
      if (!found) await lambda("DeleteFunction", "DELETE", `/${name}`).catch(() => {});
      throw error;
    });
    return fn;
  } catch (error) {
    // Ignore cleanup failures, so that the original error is reported.
    if (!role) await findFunction(name).then((left) => left ?? removeRole(name)).catch(() => {});
    throw error;
  }
}

export async function deleteFunction(fn) {
  await unless("ResourceNotFound", lambda("DeleteFunction", "DELETE", `/${fn.FunctionName}`));
  if (hasOwnRole(fn)) await removeRole(fn.FunctionName);
}
