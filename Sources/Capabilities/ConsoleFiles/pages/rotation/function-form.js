// The form that creates a built-in rotation function for a secret.

import { missingRight } from "../api/rights.js";
import { secrets } from "../api/services.js";
import { toPairs, withPairs } from "../secrets/members.js";
import { needs } from "../secrets/needs.js";
import { currentVersion, pendingVersion } from "../secrets/value.js";
import { fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, form, input, select, submitButton } from "../ui/forms.js";
import { fold, quiet } from "../ui/layout.js";
import { KINDS } from "./kinds.js";
import { createFunction, descriptionFor, functionsIfAllowed, NAME_PATTERN } from "./lambda.js";
import { secretField } from "./secret-field.js";

const FUNCTION_RIGHTS = ["lambda:GetFunctionConfiguration", "lambda:CreateFunction", "lambda:AddPermission", "iam:PassRole"];
const ROLE_RIGHTS = ["iam:CreateRole", "iam:GetRole", "iam:UpdateAssumeRolePolicy", "iam:PutRolePolicy"];
/** Leaves room for the role name, which appends "@" and the region and is limited to 64 characters. */
const PROPOSED_NAME_LENGTH = 40;

const text = (control) => control.value.trim();

// Each form part has `content`, and `more` for the collapsed settings. `read` returns the function's `variables` and,
// as `reading`, the secrets that it needs to read. `finish` updates the secret to suit the function, and `prepare`
// throws beforehand if that would fail.

function passwordPart() {
  const [length, excluded] = [input({ type: "number", min: 1, max: 4096, placeholder: 32 }), input({ placeholder: ":/@\"'\\" })];
  const isPlain = checkbox();
  return {
    more: [h(".columns", field("Password length", length), field("Characters to leave out", excluded)), checkField("No punctuation", isPlain)],
    read: () => ({
      variables: { PASSWORD_LENGTH: length.value, EXCLUDE_CHARACTERS: excluded.value, EXCLUDE_PUNCTUATION: isPlain.checked && "true" },
    }),
  };
}

function memberPart() {
  const key = input({ required: true, value: "password" });
  const keyField = field("Key", key, "The other keys stay as they are.");
  const onchange = () => (keyField.hidden = key.disabled = scope.value === "whole");
  const scope = select({ key: "One key of a JSON value", whole: "The whole value" }, { onchange });
  const scopeField = field("Replace", scope, "For a value that is not JSON, choose the whole value.");
  return { content: h(".columns", scopeField, keyField), read: () => ({ variables: { JSON_KEY: !key.disabled && key.value } }) };
}

function endpointPart() {
  const url = input({ type: "url", required: true, pattern: "https://.+", placeholder: "https://rotate.example.org/step" });
  const signing = secretField("Signing secret", "The secret with the key that signs each request: 24 bytes or more.", { required: true });
  const certificate = secretField("Client certificate secret", "Optional, for mutual TLS: a secret with the keys certificate and key.");
  const sendsKey = checkbox();
  return {
    content: [field("URL", url), signing.element, checkField("Send the function's credentials with each request", sendsKey)],
    more: certificate.element,
    read: () => ({
      variables: {
        URL: text(url),
        SIGNING_SECRET: signing.read(),
        CLIENT_CERTIFICATE_SECRET: certificate.read(),
        SEND_CREDENTIALS: sendsKey.checked && "true",
      },
      reading: [signing.read(), certificate.read()],
    }),
  };
}

function administratorPart(secret, isRequired) {
  const about = isRequired ? "The login of a user who may create users, on the same server." : "Leave empty if the user may change its own password.";
  const administrator = secretField("Administrator's secret", about, { required: isRequired });
  const writes = checkbox({ checked: true });
  const newValue = async () => administrator.read() && writes.checked && withAdministrator(secret, administrator.read());
  // Runs last, so that the value stays unchanged if creating the function fails: another function may currently rotate
  // the secret.
  async function finish() {
    const SecretString = await newValue();
    if (SecretString) await secrets("PutSecretValue", { SecretId: secret.ARN, ClientRequestToken: crypto.randomUUID(), SecretString });
  }
  return {
    content: [administrator.element, checkField(`Store that name in ${secret.Name}, as masterarn`, writes)],
    read: () => ({ reading: [administrator.read()] }),
    async prepare() {
      const missing = (await newValue()) && (await missingRight(needs(secret, "PutSecretValue")));
      if (missing) throw new Error(`Storing masterarn needs ${missing}. Ask an administrator for that right, or clear the check box.`);
    },
    finish,
  };
}

function personalPart() {
  const administrator = secretField("Administrator's secret", "The login of a user who may create users. It names the server.", { required: true });
  const role = input({ required: true, placeholder: "readers" });
  return {
    content: [
      quiet("The secret must be a JSON object whose username does not exist in the database yet."),
      administrator.element,
      field("Database role", role, "An existing role that cannot log in. The person gets its rights."),
    ],
    read: () => ({ variables: { MEMBER_OF: text(role), ADMIN_SECRET: administrator.read() }, reading: [administrator.read()] }),
  };
}

/** Returns the secret's value with `masterarn` set to `administrator`, or undefined if it already has that value. */
async function withAdministrator({ ARN: SecretId, Name }, administrator) {
  const keeper = await secrets("DescribeSecret", { SecretId: administrator });
  const { SecretString: old = "", VersionId } = await secrets("GetSecretValue", { SecretId });
  const pairs = toPairs(old);
  if (!pairs) throw new Error(`The value of ${Name} is not a JSON object. Store the login in it first.`);
  if (pairs.some(({ Key, Value }) => Key === "masterarn" && [keeper.Name, keeper.ARN].includes(Value))) return undefined;
  const described = await secrets("DescribeSecret", { SecretId });
  const isSettled = !pendingVersion(described) && currentVersion(described) === VersionId;
  // Writing a new current value would abandon the rotation, or restore a password that has just been replaced.
  if (!isSettled) throw new Error(`${Name} is being rotated or changed. Try again when that has ended.`);
  return withPairs(old, [...pairs.filter(({ Key }) => Key !== "masterarn"), { Key: "masterarn", Value: administrator }]);
}

function partsOf(kindName, secret) {
  const { administrator, isPersonal } = KINDS.get(kindName);
  if (isPersonal) return [personalPart(), passwordPart()];
  if (kindName === "url") return [endpointPart()];
  return [kindName === "generated" && memberPart(), administrator && administratorPart(secret, administrator === "required"), passwordPart()];
}

/**
 * Proposes an unused function name based on the secret's name. After a failed check, users often create a second
 * function, and the first has already taken the plain name.
 */
async function proposedName(secret) {
  const plain = secret.Name.replace(/[^\w-]/g, "-").slice(0, PROPOSED_NAME_LENGTH);
  const taken = new Set((await functionsIfAllowed()).map((fn) => fn.FunctionName));
  let name = plain;
  for (let number = 2; taken.has(name); number++) name = `${plain.slice(0, PROPOSED_NAME_LENGTH - 1 - String(number).length)}-${number}`;
  return name;
}

/** `done` receives the name of the new function. */
export async function functionForm(secret, kindName, back, done) {
  const { engine } = KINDS.get(kindName);
  const parts = partsOf(kindName, secret).filter(Boolean);
  const name = input({ required: true, pattern: NAME_PATTERN, value: await proposedName(secret) });
  const others = input({ placeholder: secret.Name.replace(/[^/]*$/, "*") });
  const role = input({ oninput: showSubmit });
  const submit = h("span");

  function showSubmit() {
    others.disabled = Boolean(text(role));
    const rights = text(role) ? FUNCTION_RIGHTS : [...FUNCTION_RIGHTS, ...ROLE_RIGHTS];
    fill(submit, submitButton("Create the function", "", rights.map((action) => [action])));
  }

  async function create() {
    const all = parts.map((part) => part.read());
    await createFunction({
      name: text(name),
      kind: kindName,
      description: descriptionFor(secret),
      variables: Object.fromEntries(all.flatMap(({ variables = {} }) => Object.entries(variables)).filter(([, value]) => value)),
      role: text(role),
      rotating: [secret.Name, ...text(others).split(/[\s,]+/)].filter(Boolean),
      reading: all.flatMap(({ reading = [] }) => reading).filter(Boolean),
      prepare: () => Promise.all(parts.map((part) => part.prepare?.())),
      finish: () => Promise.all(parts.map((part) => part.finish?.())),
    });
    done(text(name));
  }

  const more = [
    parts.map((part) => part.more),
    field("Other secrets that it may rotate", others, "Optional. Names, separated by commas; * matches any characters."),
    field("ARN of your own role", role, "Optional. The console then creates no role. In a region that follows another's accounts, you need one."),
  ];
  const content = [
    engine && quiet(`The secret must be a JSON object with engine (${engine}), host, username and password.`),
    field("Function name", name, "Letters, digits, - and _. The function gets a role that may rotate only the secrets that you name."),
    parts.map((part) => part.content),
    fold("More settings", more),
  ];
  showSubmit();
  return form(content, [submit, back], create);
}
