// Generates code samples equivalent to the new-secret form. They never contain the value.

import { session } from "../api/session.js";
import { copyable, switcher } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { quiet } from "../ui/layout.js";
import { shellWord } from "./run-line.js";
import { terminalNote, withNote } from "./usage.js";

const VALUE_FILE = "secret.txt";
const words = (name, joiner) => name.replace(/([a-z])([A-Z])/g, `$1${joiner}$2`).toLowerCase();

const LANGUAGES = {
  CLI: (...plan) => calls(...plan).map(command).join("\n\n"),
  Python: (...plan) => python(calls(...plan)),
  Terraform: terraform,
};
/** The command that runs each language's code, unless the code is itself a command. */
const PROGRAMS = { Python: "python3 app.py", Terraform: "terraform apply" };

/**
 * Creates the sample viewer. `read` returns the CreateSecret members and the resource policy, or throws if the form is
 * incomplete. The returned `update` regenerates the sample.
 */
export function samples(read) {
  const place = h(".stack");
  let language;

  function update() {
    try {
      const note = h("small", PROGRAMS[language] ? withNote(PROGRAMS[language]) : terminalNote());
      fill(place, copyable(LANGUAGES[language](...read()), "the code"), note);
    } catch (error) {
      fill(place, quiet(error.message));
    }
  }

  const languages = switcher("Language", Object.keys(LANGUAGES), "CLI", (name) => {
    language = name;
    update();
  });
  return { element: [h(".row.spread", languages, h("small", `The code stores every byte of ${VALUE_FILE}, also a final line break.`)), place], update };
}

function calls(secret, policy) {
  const putPolicy = ["PutResourcePolicy", { SecretId: secret.Name, ResourcePolicy: policy, BlockPublicPolicy: true }];
  return [["CreateSecret", secret], ...(policy ? [putPolicy] : [])];
}

function command([operation, members]) {
  const options = Object.entries(members).map(([name, value]) => {
    // The AWS CLI would replace a URL argument with the content that it points to:
    // https://docs.aws.amazon.com/cli/v1/userguide/cli-usage-parameters-file.html
    if (name === "Description" && /^\w+:\/\//.test(value)) return `--cli-input-json=${shellWord(JSON.stringify({ [name]: value }))}`;
    if (typeof value === "boolean") return `--${value ? "" : "no-"}${words(name, "-")}`;
    return `--${words(name, "-")}=${shellWord(typeof value === "string" ? value : JSON.stringify(value))}`;
  });
  if (operation === "CreateSecret") options.push(`--secret-string=file://${VALUE_FILE}`);
  return [`conclave with aws secretsmanager ${words(operation, "-")}`, ...options].join(" \\\n  ");
}

function python(requests) {
  const literal = (value) => (value === true ? "True" : value === false ? "False" : JSON.stringify(value));
  const statements = requests.map(([operation, members]) => {
    const lines = Object.entries(members).map(([name, value]) => `    ${name}=${literal(value)},\n`);
    if (operation === "CreateSecret") lines.push(`    SecretString=open("${VALUE_FILE}", "rb").read().decode(),\n`);
    return `client.${words(operation, "_")}(\n${lines.join("")})`;
  });
  const client = `client = boto3.client("secretsmanager", "${session.region}", endpoint_url="${location.origin}")`;
  return ["import boto3", "", client, ...statements].join("\n");
}

function terraform(secret, policy) {
  // In Terraform's strings, ${ and %{ begin templates.
  const literal = (value) => JSON.stringify(value).replace(/([$%])\{/g, "$1$1{");
  const settings = (members) =>
    Object.entries(members).flatMap(([name, value]) => (value === undefined ? [] : `${words(name, "_")} = ${literal(value)}`));
  const block = (head, ...lines) => [`${head} {`, ...lines.flat(Infinity).map((line) => `  ${line}`), "}"];
  const resource = (suffix, ...lines) => block(`resource "aws_secretsmanager_secret${suffix}" "this"`, lines);
  const arn = "aws_secretsmanager_secret.this.arn";

  const { Tags, AddReplicaRegions = [], ...plain } = secret;
  const tags = Tags && Object.fromEntries(Tags.map((tag) => [tag.Key, tag.Value]));
  const endpoints = settings({ secretsmanager: location.origin, sts: location.origin, iam: location.origin });
  const blocks = [
    block('provider "aws"', settings({ region: session.region }), block("endpoints", endpoints)),
    resource("", settings({ ...plain, tags }), AddReplicaRegions.map((replica) => block("replica", settings(replica)))),
    resource("_version", `secret_id = ${arn}`, `secret_string = file("${VALUE_FILE}")`),
    policy && resource("_policy", `secret_arn = ${arn}`, settings({ policy, BlockPublicPolicy: true })),
  ];
  return blocks.filter(Boolean).map((lines) => lines.join("\n")).join("\n\n");
}
