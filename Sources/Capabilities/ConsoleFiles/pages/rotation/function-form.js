// The fields that decide which function rotates a secret: the planned one, one of another kind, or an existing one.

import { fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, input, select } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";
import { KINDS, kindInWords } from "./kinds.js";
import { findFunction, functionName, functionsIfAllowed, NAME_PATTERN } from "./lambda.js";
import { arnOf } from "./role.js";
import { secretField } from "./secret-field.js";

/** Leaves room for the role name, which appends "@" and the region and is limited to 64 characters. */
const PROPOSED_NAME_LENGTH = 40;

const LOGIN_HANDLER = /^conclave\.(valkey|\w+-single-user|\w+-alternating-users)$/;

const text = (control) => control.value.trim();
const withValues = (variables) => Object.fromEntries(Object.entries(variables).filter(([, value]) => value));

// Each form part has `content`, and `more` for the collapsed settings. `read` returns the function's `variables` and,
// as `reading`, the secrets that it needs to read.

function randomPart() {
  const key = input({ required: true, value: "password", disabled: true });
  const keyField = field("Key", key, "The other keys stay as they are.");
  keyField.hidden = true;
  const onchange = () => (keyField.hidden = key.disabled = scope.value !== "key");
  // There is no default, since replacing the whole of a JSON value would drop its keys.
  const scope = select({ "": "Choose…", whole: "The whole value", key: "One key of a JSON value" }, { required: true, onchange });
  return {
    content: [quiet("For a signing key, for example. No other system is told of the new value."), h(".columns", field("Replace", scope), keyField)],
    read: () => ({ variables: { JSON_KEY: !key.disabled && key.value } }),
  };
}

function endpointPart() {
  const url = input({ type: "url", required: true, pattern: "https://.+", placeholder: "https://rotate.example.org/step" });
  const signing = secretField("Signing secret", "The secret with the key that signs each request: 24 bytes or more.", { required: true });
  const certificate = secretField("Client certificate secret", "Optional, for mutual TLS: a secret with the keys certificate and key.");
  const sendsKey = checkbox();
  return {
    content: [field("URL", url), signing.element, checkField("Send temporary credentials for this secret with each request", sendsKey)],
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

function existingPart(functions) {
  const options = functions.map((fn) => [fn.FunctionName, `${fn.FunctionName} · ${kindInWords(fn)}`]);
  const choice = options.length ? select({ "": "Choose…", ...Object.fromEntries(options) }, { required: true }) : input({ required: true });
  const hint = ["To upload a program of your own, run ", h("code", "conclave function create NAME --zip-file FILE --secret NAME"), "."];

  async function find() {
    const name = functionName(text(choice));
    // The caller may be allowed to use a function without being allowed to read its configuration.
    const fn = await findFunction(name).catch((error) => {
      if (error.code !== "AccessDenied") throw error;
      return { FunctionName: name, FunctionArn: arnOf("lambda", `function:${name}`) };
    });
    if (!fn) throw new Error(`There is no function ${name}. Check the name.`);
    return fn;
  }

  /** Returns the chosen name, unless that function is known to rotate no application's database login. */
  function loginFunction() {
    const handler = functions.find((fn) => fn.FunctionName === text(choice))?.Handler;
    return ((!handler || LOGIN_HANDLER.test(handler)) && text(choice)) || undefined;
  }

  return { content: field("Function", choice, hint), find, loginFunction };
}

/** Proposes an unused function name based on the secret's name. */
function proposedName(secret, functions) {
  const plain = secret.Name.replace(/[^\w-]/g, "-").slice(0, PROPOSED_NAME_LENGTH);
  const taken = new Set(functions.map((fn) => fn.FunctionName));
  let name = plain;
  for (let number = 2; taken.has(name); number++) name = `${plain.slice(0, PROPOSED_NAME_LENGTH - 1 - String(number).length)}-${number}`;
  return name;
}

/** Returns the choice of a kind as `element`, and the optional `settings`. `read` returns members of apply.js's Setup. */
export async function functionForm(secret) {
  const functions = await functionsIfAllowed();
  const parts = {
    generated: randomPart(),
    url: endpointPart(),
    "postgresql-personal-user": personalPart(),
    "mysql-personal-user": personalPart(),
    existing: existingPart(functions),
  };
  const titles = Object.keys(parts).map((name) => [name, KINDS.get(name) ?? "An existing function"]);
  const kind = select({ "": "As planned", ...Object.fromEntries(titles) }, { oninput: draw });
  const [length, excluded, isPlain] = [input({ type: "number", min: 1, max: 4096, placeholder: 32 }), input(), checkbox()];
  const name = input({ required: true, pattern: NAME_PATTERN, value: proposedName(secret, functions) });
  const [others, role, skipsCheck] = [input({ placeholder: secret.Name.replace(/[^/]*$/, "*") }), input(), checkbox()];
  const passwordFields = [h(".columns", field("Password length", length), field("Characters to leave out", excluded)), checkField("No punctuation", isPlain)];
  const namingFields = [
    field("Function name", name, "Letters, digits, - and _."),
    field("Other secrets that it may rotate", others, "Names, separated by commas; * matches any characters. Your own role ignores them."),
  ];
  const roleField = field("ARN of your own role", role, "The console then creates no role. In a region that follows another's accounts, you need one.");
  const [content, settings] = [h(".stack"), h(".stack")];

  function draw() {
    const part = parts[kind.value];
    const ofNewFunction = kind.value !== "existing" && [kind.value !== "url" && passwordFields, part?.more, part && namingFields, roleField];
    fill(content, part?.content);
    fill(settings, ofNewFunction, part && checkField("Skip the check", skipsCheck));
  }

  function dropPlan() {
    kind.options[0].remove();
    draw();
  }

  function passwordSettings() {
    const variables = withValues({ PASSWORD_LENGTH: length.value, EXCLUDE_CHARACTERS: excluded.value, EXCLUDE_PUNCTUATION: isPlain.checked && "true" });
    return !["url", "existing"].includes(kind.value) && Object.keys(variables).length ? variables : undefined;
  }

  function creation(members, variables) {
    return { role: text(role), rotating: [secret.Name], variables: { ...variables, ...passwordSettings() }, ...members };
  }

  const namedFunction = () => parts[kind.value]?.loginFunction?.();

  async function readPlan({ Status, Login, Function: fn, ReplacedFunction: replaced, Binding }) {
    const isNew = Status === "ready";
    const planned = { checks: isNew, binding: isNew ? Binding : undefined };
    if (kind.value) return { ...planned, existing: await parts.existing.find(), checks: isNew || (!Login && !skipsCheck.checked) };
    if (!fn) return { ...planned, existing: { FunctionArn: secret.RotationLambdaARN, FunctionName: functionName(secret.RotationLambdaARN) } };
    return { ...planned, creation: creation({ name: fn.Name, kind: fn.Kind, reading: fn.Reads, isPlanned: true }, fn.Variables), replaced };
  }

  const usesPlan = () => !kind.value || Boolean(namedFunction());

  async function read(plan) {
    if (usesPlan()) return readPlan(plan);
    const [part, checks] = [parts[kind.value], !skipsCheck.checked];
    if (part.find) return { existing: await part.find(), checks };
    const { variables, reading = [] } = part.read();
    const rotating = [secret.Name, ...text(others).split(/[\s,]+/)].filter(Boolean);
    return { creation: creation({ name: text(name), kind: kind.value, rotating, reading: reading.filter(Boolean) }, withValues(variables)), checks };
  }

  draw();
  return { element: [field("New values", kind), content], settings, usesPlan, namedFunction, dropPlan, passwordSettings, read };
}
