// Code snippets that read this secret. They follow docs/use/run.md, clients.md and pods.md, and never contain a value.

import { parseARN } from "../api/arn.js";
import { accountOf, ownAccount, session } from "../api/session.js";
import { environmentOf } from "../environments/stages.js";
import { copyable, switcher } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { field, select } from "../ui/forms.js";
import { asked, card, link } from "../ui/layout.js";
import { GROUP_RESULT, groupRunLine, variableOf, variableRunLine } from "./run-line.js";

const PARTS = { whole: "The whole value", all: "All keys of its JSON" };
const SDK_NOTE = "The SDK finds its credentials as usual.";
/** Characters that a terminal or editor may interpret even inside quotes. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/u;

/** Says where a `conclave` command runs. It has no --endpoint-url, which would switch off the profile of `conclave login`. */
export const terminalNote = () => [" Run it where ", h("code", "conclave whoami"), " shows this cluster."];
/** Says how to start code that has no credentials of its own, since an SDK would otherwise take those for AWS. */
export const withNote = (program) => [" To try it with your own sign-in, run ", h("code", `conclave with ${program}`), ". All its AWS calls then go to Conclave."];
/** For printable text, a JSON string is also a valid Python and YAML string. */
const literal = JSON.stringify;

const isVariable = (key) => /^[A-Z_][A-Z\d_]*$/.test(key);
/** Whether all keys look like environment variables, as in a .env file. A program then expects one variable per key. */
export const areVariables = (keys = []) => keys.length > 0 && keys.every(isVariable);

function run({ id, name, key, isAll }) {
  const code = isAll ? groupRunLine([["--secret", id]]) : variableRunLine(variableOf(name, key), `${id}${key ? `#${key}` : ""}`);
  const what = isAll ? GROUP_RESULT : "the value in this variable";
  const note = [`The program starts with ${what}. Add `, h("code", "--restart"), " to restart it when the secret changes."];
  return { code, note: [note, terminalNote()] };
}

function python({ id, key, isAll, isBinary }) {
  const isJSON = isAll || key;
  const text = `answer["${isBinary ? "SecretBinary" : "SecretString"}"]`;
  const lines = [
    `${isJSON ? "import json\n" : ""}import boto3\n`,
    `client = boto3.client(\n    "secretsmanager", ${literal(session.region)}, endpoint_url=${literal(location.origin)}\n)`,
    `answer = client.get_secret_value(SecretId=${literal(id)})`,
    `secret = ${isJSON ? `json.loads(${text})` : text}${key ? `[${literal(key)}]` : ""}`,
  ];
  return { code: lines.join("\n"), note: [SDK_NOTE, withNote("python3 app.py")], trust: "AWS_CA_BUNDLE", isSDK: true };
}

function javaScript({ id, key, isAll, isBinary }) {
  const text = `answer.${isBinary ? "SecretBinary" : "SecretString"}`;
  const lines = [
    'import { SecretsManager } from "@aws-sdk/client-secrets-manager";\n',
    `const client = new SecretsManager({\n  region: ${literal(session.region)},\n  endpoint: ${literal(location.origin)},\n});`,
    `const answer = await client.getSecretValue({ SecretId: ${literal(id)} });`,
    `const secret = ${isAll || key ? `JSON.parse(${text})` : text}${key ? `[${literal(key)}]` : ""};`,
  ];
  return { code: lines.join("\n"), note: [SDK_NOTE, withNote("node app.mjs")], trust: "NODE_EXTRA_CA_CERTS", isSDK: true };
}

function externalSecret({ id, name, key, isAll }) {
  // Limit the name to 63 characters, which Kubernetes accepts everywhere.
  const target = (name.toLowerCase().slice(-63).match(/[a-z\d]+/g) ?? ["secret"]).join("-");
  // External Secrets Operator reads `property` as a GJSON path and escapes only dots itself, so escape the other
  // special characters.
  const property = key && `        property: ${literal(key.replace(/[!-,/;-@[-^`{-~]/g, "\\$&"))}`;
  const source = isAll
    ? ["  dataFrom:", "    - extract:", `        key: ${literal(id)}`]
    : ["  data:", `    - secretKey: ${literal(variableOf(name, key).slice(0, 253))}`, "      remoteRef:", `        key: ${literal(id)}`, property];
  const head = ["apiVersion: external-secrets.io/v1", "kind: ExternalSecret", "metadata:", `  name: ${literal(target)}`];
  const lines = [...head, "spec:", "  secretStoreRef:", "    name: conclave", ...source];
  const note = [
    ["External Secrets Operator keeps the value in the Kubernetes Secret ", h("code", target), ". "],
    ["The namespace needs a SecretStore ", h("code", "conclave"), ", as in ", h("code", "docs/use/pods.md"), "."],
  ];
  return { code: lines.filter(Boolean).join("\n"), note };
}

const tokenNote = (name) => h("small", "On a server, conclave needs only ", link("a token for the application", "environments", "access", { folders: environmentOf(name) }), ".");

const WAYS = { "conclave run": run, Python: python, JavaScript: javaScript, "Kubernetes (ESO)": externalSecret };

/**
 * Returns the card as `element`. The value's JSON keys are unknown until the user retrieves it; `onShape` then offers
 * them as choices.
 */
export function usageCard(secret) {
  const name = secret.Name ?? parseARN(secret.ARN).resource?.slice("secret:".length) ?? secret.ARN;
  // A name resolves only in the caller's own account, so other secrets need the ARN.
  const id = secret.Name && accountOf(secret.ARN) === ownAccount() ? secret.Name : secret.ARN;
  if (secret.DeletedDate || !/^[\w/+=.@:-]+$/.test(id)) return {};
  const [part, place] = [select(PARTS, { onchange: choose }), h(".stack")];
  let way, isBinary, hasChosen;
  if (asked().take === "all") part.value = "all";

  function choose() {
    hasChosen = true;
    draw();
  }

  function draw() {
    const { code, note, trust, isSDK } = WAYS[way]({ id, name, isBinary, isAll: part.value === "all", key: part.value.match(/^#(.+)/)?.[1] });
    const ca = trust && [" If the cluster has its own CA, put the path of ca.pem in ", h("code", trust), "."];
    const pod = isSDK && [" A pod that assumes a role also needs the endpoint in ", h("code", "AWS_ENDPOINT_URL_STS"), "."];
    fill(place, copyable(code, "the code"), h("small", note, ca, pod));
  }

  function onShape(shape) {
    const chosen = !hasChosen && areVariables(shape?.keys) ? "all" : part.value;
    const keys = shape?.keys.filter((key) => !UNPRINTABLE.test(key)).map((key) => [`#${key}`, `The key ${key}`]) ?? [];
    const parts = { ...(shape?.keys.length === 0 ? { whole: PARTS.whole } : PARTS), ...Object.fromEntries(keys) };
    part.replaceChildren(...select(parts).options);
    part.value = Object.hasOwn(parts, chosen) ? chosen : "whole";
    isBinary = shape?.isBinary ?? isBinary;
    draw();
  }

  const ways = switcher("Way to use it", Object.keys(WAYS), "conclave run", (chosen) => {
    way = chosen;
    draw();
  });
  return { element: card("Use this secret", [], h(".row.spread.usage", ways, field("Take", part)), place, id === secret.Name && tokenNote(name)), onShape };
}
