// Manages functions with the same Lambda API calls as `conclave function`.

import { parseARN } from "../api/arn.js";
import { call } from "../api/client.js";
import { missingRight } from "../api/rights.js";
import { all, unless } from "../api/services.js";
import { hasOwnRole, makeRole, removeRole } from "./role.js";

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

/** A function's description names the secret that it was created for, so that any user can resume the setup. */
export const descriptionFor = (secret) => `Created for ${secret.Name}`.slice(0, 256);

export function permitRotation(name) {
  const permission = { StatementId: "rotation", Action: "lambda:InvokeFunction", Principal: "secretsmanager.amazonaws.com" };
  return lambda("AddPermission", "POST", `/${name}/policy`, permission);
}

/**
 * Creates the function, its role (unless `role` names one), and the invoke permission for Secrets Manager. Rolls these
 * back on failure.
 *
 * `prepare` runs once the name is known to be free, and `finish` after everything is created. Either may throw.
 */
export async function createFunction({ name, kind, description, variables, role, rotating, reading, prepare, finish }) {
  if (await findFunction(name)) throw new Error(`The function ${name} exists. Choose another name, or go back and use that function.`);
  await prepare();
  try {
    await lambda("CreateFunction", "POST", "", {
      FunctionName: name,
      Description: description,
      Role: role || (await makeRole(name, rotating, reading)),
      Runtime: "provided.al2023",
      Handler: `conclave.${kind}`,
      Timeout: 30,
      MemorySize: 256,
      Environment: { Variables: variables },
      Code: {},
    });
    await permitRotation(name).then(finish).catch(async (error) => {
      await lambda("DeleteFunction", "DELETE", `/${name}`).catch(() => {});
      throw error;
    });
  } catch (error) {
    // Ignore cleanup failures, so that the original error is reported.
    if (!role) await findFunction(name).then((found) => found ?? removeRole(name)).catch(() => {});
    throw error;
  }
}

export async function deleteFunction(fn) {
  await unless("ResourceNotFound", lambda("DeleteFunction", "DELETE", `/${fn.FunctionName}`));
  if (hasOwnRole(fn)) await removeRole(fn.FunctionName);
}
