// Manages a function's role, with the policies that the node returns. The role's path distinguishes it from roles
// created by others.

import { ifUnchanged } from "../access/policy-card.js";
import { conclave, iam, secrets, unless } from "../api/services.js";
import { ownARN, session } from "../api/session.js";

const PATH = "/conclave-functions/";
const PolicyName = "rotation";

/** Builds an ARN in the caller's account and region. IAM ARNs have no region. */
export const arnOf = (service, resource) => ownARN(service, service === "iam" ? "" : session.region, resource);

/** Includes the region, since regions may share roles while each has a function of the same name. */
const roleName = (functionName) => `${functionName}@${session.region}`;
export const roleARN = (functionName) => arnOf("iam", `role${PATH}${roleName(functionName)}`);
export const hasOwnRole = (fn) => fn.Role === roleARN(fn.FunctionName);

/** Returns the node's `TrustPolicy`, `Policy` and `Additions` for these secrets, whose names may contain `*`. */
async function policiesFor(FunctionName, Rotating, Reading, Followers) {
  const arns = new Map();
  for (const name of [...Rotating, ...Reading].filter((name) => !/[*?]/.test(name))) {
    const found = await secrets("DescribeSecret", { SecretId: name }).catch((error) => {
      if (!/AccessDenied|ResourceNotFound|Validation|InvalidParameter/.test(error.code)) throw error;
    });
    if ([found?.ARN, found?.Name].includes(name)) arns.set(name, found.ARN);
  }
  return conclave("DescribeFunctionRole", { FunctionName, Rotating, Reading, Followers, SecretArns: Object.fromEntries(arns) });
}

async function exists(functionName) {
  const found = await unless("NoSuchEntity", iam("GetRole", { RoleName: roleName(functionName) }));
  return found?.Role.Arn === roleARN(functionName);
}

/** Creates the role. `rotating` and `reading` are secret names, which may contain `*`; `followers` are the ends of ARNs. */
export async function makeRole(functionName, rotating, reading, followers) {
  const RoleName = roleName(functionName);
  const { TrustPolicy, Policy } = await policiesFor(functionName, rotating, reading, followers);
  // An existing role may be left over from an interrupted setup, and is reused.
  await unless("EntityAlreadyExists", iam("CreateRole", { RoleName, Path: PATH, AssumeRolePolicyDocument: TrustPolicy }));
  if (!(await exists(functionName))) throw new Error(`Another role is called ${RoleName}. Choose another name for the function.`);
  await iam("UpdateAssumeRolePolicy", { RoleName, PolicyDocument: TrustPolicy });
  await iam("PutRolePolicy", { RoleName, PolicyName, PolicyDocument: Policy });
}

/** Returns the list of secrets in a statement: that of a key's encryption context, or else its resources. */
const secretsIn = (statement) => statement.Condition?.StringLike?.["kms:EncryptionContext:SecretARN"] ?? statement.Resource;
const shape = (statement) => JSON.stringify(statement, (_, value) => (Array.isArray(value) && value === secretsIn(statement) ? [] : value));

/** Allows the role to rotate one more secret. Manual edits to its policy are preserved. */
export async function extendRole(functionName, secretName, attemptsLeft = 5) {
  const RoleName = roleName(functionName);
  const { Additions } = await policiesFor(functionName, [secretName], []);
  const text = decodeURIComponent((await iam("GetRolePolicy", { RoleName, PolicyName })).PolicyDocument);
  const old = JSON.parse(text);
  const statements = [old.Statement].flat();
  for (const added of JSON.parse(Additions).Statement) {
    const same = statements.find((statement) => shape(statement) === shape(added));
    if (same) secretsIn(same).push(...secretsIn(added).filter((arn) => !secretsIn(same).includes(arn)));
    else statements.push(added);
  }
  const PolicyDocument = JSON.stringify({ ...old, Statement: statements });
  await iam("PutRolePolicy", { RoleName, PolicyName, PolicyDocument, ...(await ifUnchanged(text)) }).catch((error) => {
    if (error.code !== "PolicyChanged" || attemptsLeft <= 1) throw error;
    return extendRole(functionName, secretName, attemptsLeft - 1);
  });
}

export async function removeRole(functionName) {
  if (!(await exists(functionName))) return;
  const RoleName = roleName(functionName);
  await unless("NoSuchEntity", iam("DeleteRolePolicy", { RoleName, PolicyName }));
  await iam("DeleteRole", { RoleName });
}
