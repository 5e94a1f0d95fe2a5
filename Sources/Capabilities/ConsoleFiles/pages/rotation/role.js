// Manages a function's role, exactly as `conclave function create` does. The role's path distinguishes it from roles
// created by others.

import { iam, secrets, unless } from "../api/services.js";
import { ownARN, session } from "../api/session.js";

const PATH = "/conclave-functions/";
const PolicyName = "rotation";
const policy = (Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const TRUST = policy([{ Effect: "Allow", Action: "sts:AssumeRole", Principal: { Service: "lambda.amazonaws.com" } }]);

/** Builds an ARN in the caller's account and region. IAM ARNs have no region. */
export const arnOf = (service, resource) => ownARN(service, service === "iam" ? "" : session.region, resource);

/** Includes the region, since regions may share roles while each has a function of the same name. */
const roleName = (functionName) => `${functionName}@${session.region}`;
export const roleARN = (functionName) => arnOf("iam", `role${PATH}${roleName(functionName)}`);
export const hasOwnRole = (fn) => fn.Role === roleARN(fn.FunctionName);

const allow = (service, actions, Resource) => ({ Effect: "Allow", Action: actions.map((action) => `${service}:${action}`), Resource });

const keyGrant = (Condition) => ({ ...allow("kms", ["Decrypt", "GenerateDataKey"], ["*"]), Condition });
const SECRET_CONTEXT = "kms:EncryptionContext:SecretARN";
const replicaKeyGrant = (patterns) => keyGrant({ StringLike: { "kms:ViaService": "secretsmanager.*.amazonaws.com", [SECRET_CONTEXT]: patterns } });

const inAnyRegion = (arn) => arn.replace(`:secretsmanager:${session.region}:`, ":secretsmanager:*:");
const resource = (name) => (name.startsWith("arn:") ? name : arnOf("secretsmanager", `secret:${name}-??????`));
const READS = ["DescribeSecret", "GetSecretValue"];
const WRITES = ["ListSecretVersionIds", "PutSecretValue", "UpdateSecretVersionStage"];

/** Maps each existing secret to its ARN with `*` for the region. Only its replicas share the random suffix. */
async function replicaPatterns(names) {
  const patterns = new Map();
  for (const name of names.filter((name) => !/[*?]/.test(name))) {
    const found = await secrets("DescribeSecret", { SecretId: name }).catch((error) => {
      if (!/AccessDenied|ResourceNotFound|Validation|InvalidParameter/.test(error.code)) throw error;
    });
    if ([found?.ARN, found?.Name].includes(name)) patterns.set(name, inAnyRegion(found.ARN));
  }
  return patterns;
}

function secretGrants(rotating, reading, patterns) {
  const resources = (names) => [...names.map(resource), ...names.flatMap((name) => patterns.get(name) ?? [])];
  return [
    allow("secretsmanager", READS, resources([...rotating, ...reading])),
    allow("secretsmanager", WRITES, resources(rotating)),
  ];
}

/**
 * A name or pattern may match another region's own secrets, so there it covers only what a function of this name
 * rotates. That includes an unrelated function: its ARN cannot be told from that of an activated copy.
 */
function namePatternGrant(functionName, namePatterns) {
  const arn = ownARN("lambda", "*", `function:${functionName}`);
  const Condition = { StringLike: { "secretsmanager:resource/AllowRotationLambdaArn": [arn, `${arn}:*`] } };
  return { ...allow("secretsmanager", [...READS, ...WRITES], namePatterns), Condition };
}

async function exists(functionName) {
  const found = await unless("NoSuchEntity", iam("GetRole", { RoleName: roleName(functionName) }));
  return found?.Role.Arn === roleARN(functionName);
}

/** Creates the role. `rotating` and `reading` are secret names, which may contain `*`. */
export async function makeRole(functionName, rotating, reading) {
  const RoleName = roleName(functionName);
  // An existing role may be left over from an interrupted setup, and is reused.
  await unless("EntityAlreadyExists", iam("CreateRole", { RoleName, Path: PATH, AssumeRolePolicyDocument: TRUST }));
  if (!(await exists(functionName))) throw new Error(`Another role is called ${RoleName}. Choose another name for the function.`);
  await iam("UpdateAssumeRolePolicy", { RoleName, PolicyDocument: TRUST });
  const patterns = await replicaPatterns([...rotating, ...reading]);
  const namePatterns = rotating.filter((name) => !patterns.has(name)).map((name) => inAnyRegion(resource(name)));
  const keyPatterns = [...patterns.values(), ...namePatterns];
  const common = [
    allow("secretsmanager", ["GetRandomPassword"], ["*"]),
    keyGrant({ StringEquals: { "kms:ViaService": `secretsmanager.${session.region}.amazonaws.com` } }),
    ...(namePatterns.length ? [namePatternGrant(functionName, namePatterns)] : []),
    ...(keyPatterns.length ? [replicaKeyGrant(keyPatterns)] : []),
  ];
  await iam("PutRolePolicy", { RoleName, PolicyName, PolicyDocument: policy([...secretGrants(rotating, reading, patterns), ...common]) });
}

/** Allows the role to rotate one more secret. Manual edits to its policy are preserved. */
export async function extendRole(functionName, secretName) {
  const RoleName = roleName(functionName);
  const old = JSON.parse(decodeURIComponent((await iam("GetRolePolicy", { RoleName, PolicyName })).PolicyDocument));
  const statements = [old.Statement].flat();
  const shape = (statement) => JSON.stringify({ ...statement, Resource: Array.isArray(statement.Resource) });
  const patterns = await replicaPatterns([secretName]);
  for (const grant of secretGrants([secretName], [], patterns)) {
    const same = statements.find((statement) => shape(statement) === shape(grant));
    if (same) same.Resource = [...new Set([...same.Resource, ...grant.Resource])];
    else statements.push(grant);
  }
  const listed = (statement) => statement.Condition?.StringLike?.[SECRET_CONTEXT];
  const replicaGrant = statements.find((statement) => Array.isArray(listed(statement)) && shape(statement) === shape(replicaKeyGrant(listed(statement))));
  if (replicaGrant) replicaGrant.Condition.StringLike[SECRET_CONTEXT] = [...new Set([...listed(replicaGrant), ...patterns.values()])];
  else if (patterns.size) statements.push(replicaKeyGrant([...patterns.values()]));
  await iam("PutRolePolicy", { RoleName, PolicyName, PolicyDocument: JSON.stringify({ ...old, Statement: statements }) });
}

export async function removeRole(functionName) {
  if (!(await exists(functionName))) return;
  const RoleName = roleName(functionName);
  await unless("NoSuchEntity", iam("DeleteRolePolicy", { RoleName, PolicyName }));
  await iam("DeleteRole", { RoleName });
}
