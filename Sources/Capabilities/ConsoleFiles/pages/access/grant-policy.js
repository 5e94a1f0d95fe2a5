// Builds a grant's policy for previews and the policy editor, and recognizes it. SecretGrant.swift explains the design.

import { ownARN } from "../api/session.js";

export const VERSION = "2012-10-17";
const VARIABLE = /\$\{([^}]*)\}/g;
/**
 * The policy variables allowed in a pattern: only those that identify the caller. A variable set by the request would
 * let the grantee choose which secrets the grant covers.
 */
const OF_CALLER = /^aws:(username|userid|SourceIdentity|PrincipalTag\/[\w/+=.@!-]+)$/i;

export const PATTERN_HINT = "A name, or a pattern such as prod/shop/*. It matches whole names, in every region.";

/**
 * Validates a name pattern and returns its ARN pattern. A secret's ARN ends in six random characters, which the result
 * matches explicitly so that the pattern's wildcards cannot match them.
 */
export function secretsARN(pattern) {
  if (/^(arn|ssm):/.test(pattern)) throw new Error("Give the name of a secret, not an ARN or a parameter.");
  if (pattern.endsWith("/")) throw new Error(`For the secrets in that folder, write ${pattern}*`);
  if (pattern.length > 512 || !/^[\w/+=.@!*?-]+$/.test(pattern.replace(VARIABLE, "*"))) {
    throw new Error("Name the secrets with up to 512 letters, digits and -/_+=.@!, the wildcards * and ?, and ${VARIABLE}.");
  }
  if ([...pattern.matchAll(VARIABLE)].some(([, variable]) => !OF_CALLER.test(variable))) {
    throw new Error("A pattern can have only the variables aws:username, aws:userid, aws:SourceIdentity and aws:PrincipalTag/KEY.");
  }
  return ownARN("secretsmanager", "*", `secret:${pattern}-??????`);
}

/** Returns a grant's policy statements. `access` is "read" or "write". */
export function grantStatements(access, pattern) {
  const Resource = secretsARN(pattern);
  const allow = (actions, Condition) => ({ Effect: "Allow", Action: actions.map((name) => `secretsmanager:${name}`), Resource, Condition });
  const reading = ["GetSecretValue", "DescribeSecret", "ListSecretVersionIds"];
  const keys = {
    Effect: "Allow",
    Action: access === "write" ? ["kms:Decrypt", "kms:GenerateDataKey"] : ["kms:Decrypt"],
    Resource: ownARN("kms", "*", "key/*"),
    Condition: { StringLike: { "kms:EncryptionContext:SecretARN": Resource, "kms:ViaService": "secretsmanager.*.amazonaws.com" } },
  };
  if (access === "read") return [allow(reading), keys];
  return [
    allow([...reading, "PutSecretValue", "UpdateSecretVersionStage", "RestoreSecret"]),
    allow(["CreateSecret"], { StringLike: { "secretsmanager:Name": pattern } }),
    allow(["UpdateSecret", "DeleteSecret"], {
      Null: { "secretsmanager:KmsKeyId": "true" },
      BoolIfExists: { "secretsmanager:ForceDeleteWithoutRecovery": "false" },
    }),
    keys,
  ];
}

export const grantDocument = (access, pattern) => JSON.stringify({ Version: VERSION, Statement: grantStatements(access, pattern) });

/** Returns `{ access, pattern }` if the text is exactly a grant's policy; otherwise undefined. */
export function grantIn(text) {
  try {
    const policy = JSON.parse(text);
    const pattern = policy.Statement[0].Resource.match(/:secret:(.+)-\?{6}$/)[1];
    const access = ["read", "write"].find((each) => grantDocument(each, pattern) === JSON.stringify(policy));
    return access && { access, pattern };
  } catch {
    return undefined;
  }
}
