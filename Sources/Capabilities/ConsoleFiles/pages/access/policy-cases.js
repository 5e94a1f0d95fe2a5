// Templates for common statements, by kind of policy. Each has a `title`, `fields`, and `build`, which turns the field
// values into statements.

import { ownARN } from "../api/session.js";
import { conclave } from "../api/services.js";
import { grantPolicy, PATTERN_HINT } from "./grant-policy.js";
import { listAll, principalARNs } from "./names.js";

const WITH_TOKEN = "sts:AssumeRoleWithWebIdentity";
const READ_VALUE = "secretsmanager:GetSecretValue";

const roleARNs = async () => (await listAll("Roles")).map(({ Arn }) => Arn);
const PATTERN = { label: "Secrets", hint: PATTERN_HINT };
const SECOND_FACTOR = { label: "Require a second factor", isFlag: true };
const PRINCIPAL = {
  label: "User, role or account",
  hint: "An ARN, or an account's number. An account passes the right on by its own policies.",
  form: /^(\d{12}|arn:[^\s*]+)$/,
  suggest: principalARNs,
};

/** Escapes `${`, which a policy would read as the start of a variable. */
const literal = (text) => text.replaceAll("${", () => "${$}{");
const issuerName = (url) => url.replace(/^https:\/\//, "").replace(/^[^/]+/, (host) => host.toLowerCase().replace(/:443$/, ""));
const provider = (issuer) => ({ Federated: ownARN("iam", "", `oidc-provider/${issuer}`) });

/** Builds the same trust statement as `conclave sign-in grant`, so that `conclave sign-in revoke` can find it. */
async function signIn(claim, value, needsSecondFactor) {
  const { settings } = await conclave("DescribeSignIn");
  if (!settings) throw new Error("Sign-in is not enabled in this region. An operator runs “conclave sign-in enable” on a node.");
  const issuer = issuerName(settings.issuer);
  const Condition = {
    Bool: { "conclave:SignIn": "true", "aws:MultiFactorAuthPresent": needsSecondFactor ? "true" : undefined },
    [claim === "groups" ? "ForAnyValue:StringEquals" : "StringEquals"]: { [`${issuer}:${claim}`]: literal(value) },
  };
  return [{ Effect: "Allow", Principal: provider(issuer), Action: WITH_TOKEN, Condition }];
}

function withToken(url, subject) {
  const issuer = issuerName(url);
  const Condition = { StringEquals: { [`${issuer}:sub`]: literal(subject) } };
  return [{ Effect: "Allow", Principal: provider(issuer), Action: WITH_TOKEN, Condition }];
}

const grantStatements = async (right, pattern) => JSON.parse((await grantPolicy(right, pattern)).PolicyDocument).Statement;

function readParameters(path) {
  const arn = ownARN("ssm", "*", `parameter${path.replace(/\/$/, "")}`);
  return [{ Effect: "Allow", Action: ["ssm:GetParameter", "ssm:GetParameters", "ssm:GetParametersByPath"], Resource: [arn, `${arn}/*`] }];
}

const denyReading = (Condition) => [{ Effect: "Deny", Principal: "*", Action: READ_VALUE, Resource: "*", Condition }];
const listed = (text) => text.split(/[\s,]+/).filter(Boolean);

const identity = [
  { title: "Read secrets", fields: [PATTERN], build: (pattern) => grantStatements("read", pattern) },
  { title: "Read and write secrets", fields: [PATTERN], build: (pattern) => grantStatements("write", pattern) },
  { title: "List the names of all secrets", fields: [], build: () => [{ Effect: "Allow", Action: "secretsmanager:ListSecrets", Resource: "*" }] },
  {
    title: "Read parameters",
    fields: [{ label: "Path", hint: "A path such as /prod/shop. It includes everything below.", form: /^\/[\w./-]*$/ }],
    build: readParameters,
  },
  {
    title: "Assume a role",
    fields: [{ label: "Role", hint: "An ARN. The role's trust policy must agree.", form: /^arn:\S+:role\/\S+$/, suggest: roleARNs }],
    build: (Resource) => [{ Effect: "Allow", Action: "sts:AssumeRole", Resource }],
  },
  {
    title: "Deny all access to secrets",
    fields: [PATTERN],
    build: async (pattern) => [{ Effect: "Deny", Action: "secretsmanager:*", Resource: (await grantPolicy("read", pattern)).ResourceArn }],
  },
];

const trust = [
  {
    title: "A user, role or account",
    fields: [PRINCIPAL],
    build: (AWS) => [{ Effect: "Allow", Principal: { AWS }, Action: "sts:AssumeRole" }],
  },
  {
    title: "People who sign in, by group",
    fields: [{ label: "Group", hint: "One group, exactly as your provider names it.", form: /^[^*]+$/ }, SECOND_FACTOR],
    build: (group, flag) => signIn("groups", group, flag),
  },
  {
    title: "A person who signs in, by address",
    fields: [{ label: "Email address", hint: "One address that your provider has verified.", form: /^(?!.*\*)[!-?A-~]+@[!-?A-~]+$/ }, SECOND_FACTOR],
    build: (address, flag) => signIn("email", address.toLowerCase(), flag),
  },
  {
    title: "A pod or CI job with a token",
    fields: [
      { label: "Issuer", hint: "The https:// URL of an OpenID Connect provider that this account has in IAM.", form: /^https:\/\/[^\s?#*]+$/ },
      { label: "Subject", hint: "The token's exact sub, such as system:serviceaccount:shop:api.", form: /^[^*]+$/ },
    ],
    build: withToken,
  },
  {
    title: "A rotation function",
    fields: [],
    build: () => [{ Effect: "Allow", Principal: { Service: "lambda.amazonaws.com" }, Action: "sts:AssumeRole" }],
  },
];

const resource = [
  {
    title: "Let somebody read this secret",
    fields: [{ ...PRINCIPAL, hint: "An ARN, or an account's number. Other accounts can read only if a KMS key of yours admits them too." }],
    build: (AWS) => [{ Effect: "Allow", Principal: { AWS }, Action: [READ_VALUE, "secretsmanager:DescribeSecret"], Resource: "*" }],
  },
  {
    title: "Deny reading to all others",
    fields: [{ label: "Users and roles", hint: "ARNs, separated by commas. Include the rotation's role.", form: /^(arn:[^\s,]+([\s,]+|$))+$/ }],
    build: (arns) => denyReading({ ArnNotEquals: { "aws:PrincipalArn": listed(arns) } }),
  },
  {
    title: "Deny reading from other networks",
    fields: [{ label: "Networks", hint: "Ranges such as 10.0.0.0/8, separated by commas.", form: /^([\da-f.:]+(\/\d+)?([\s,]+|$))+$/i }],
    build: (ranges) => denyReading({ NotIpAddress: { "aws:SourceIp": listed(ranges) } }),
  },
];

export const CASES = { identity, trust, resource };
