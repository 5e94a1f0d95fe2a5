// The rotation setup wizard. Each step has its own URL and stores its results in the cluster, so a setup can be resumed
// from any browser.

import { conclave, ifAllowed, secrets } from "../api/services.js";
import { isReplica } from "../secrets/badges.js";
import { button, changed } from "../ui/actions.js";
import { fill, h, newID, notice } from "../ui/dom.js";
import { field, form, input, select, submitButton } from "../ui/forms.js";
import { address, asked, facts, heading, link, quiet } from "../ui/layout.js";
import { checker } from "./check.js";
import { functionForm } from "./function-form.js";
import { kindInWords, KINDS } from "./kinds.js";
import { descriptionFor, findFunction, functionName, functionsIfAllowed, listFunctions } from "./lambda.js";
import { arnOf } from "./role.js";
import { knownRunners, runnerNotice } from "./runners.js";
import { rotate, scheduleEditor } from "./schedule-editor.js";
import { secretField } from "./secret-field.js";

const STEPS = ["Kind", "Function", "Check", "Schedule"];
const EXISTING = { title: "An existing function", about: "One that rotates other secrets already, or a program of your own." };

const isOwn = (secret) => secret.ARN.startsWith(arnOf("secretsmanager", ""));

/**
 * Returns the wizard's URL. A secret in another account is identified by ARN, since a name would resolve in the
 * caller's account.
 */
export const setupAddress = (secret, query) => address("rotation", "setup", { secret: isOwn(secret) ? secret.Name : secret.ARN, ...query });
const goTo = (secret, query) => void (location.hash = setupAddress(secret, query));
const backTo = (secret, query) => button("Back", () => goTo(secret, query));

/** Offers to resume the setup if a function was created for this secret but the secret does not use it yet. */
export async function resumeNotice(secret) {
  const functions = isOwn(secret) ? await functionsIfAllowed() : [];
  const made = functions.filter((fn) => fn.Description === descriptionFor(secret)).toSorted((a, b) => a.LastModified.localeCompare(b.LastModified));
  const fn = made.at(-1);
  if (!fn || fn.FunctionName === functionName(secret.RotationLambdaARN ?? "")) return undefined;
  const onward = h("a", { href: setupAddress(secret, { function: fn.FunctionName }) }, "Continue the set-up");
  const about = `The function ${fn.FunctionName} was created for this secret, which does not use it yet. `;
  return notice("", "A set-up is half done.", h("p", about, onward));
}

export async function setupPage() {
  const query = asked();
  if (!query.secret) return [heading("Set up rotation", { above: link("All rotations", "rotation") }), h(".setup", secretStep())];
  const secret = await secrets("DescribeSecret", { SecretId: query.secret });
  const title = heading("Set up rotation", { above: link(secret.Name, "secrets", secret.Name, "rotation") });
  if (secret.DeletedDate) return [title, notice("bad", "This secret is scheduled for deletion.", h("p", "Restore it first."))];
  if (!isOwn(secret)) return [title, notice("", "This secret belongs to another account.", h("p", "Set up rotation in that account."))];
  if (isReplica(secret)) {
    return [title, notice("", "This is a replica.", h("p", `Set up rotation in ${secret.PrimaryRegion}, which has the primary.`))];
  }
  const [index, name, content] = await stepFor(secret, query);
  const steps = h("ol.tabs", STEPS.map((step, place) => h("li", { "aria-current": place === index && "step" }, step)));
  return [title, h(".setup.stack", steps, h("section.card.stack", h("h2", name), content))];
}

async function stepFor(secret, { kind, function: name, step }) {
  const made = (name) => changed("The function is created.", setupAddress(secret, { function: name }));
  if (name) {
    const fn = await functionCalled(name);
    return step === "schedule" ? [3, "Choose a schedule", await scheduleStep(secret, fn)] : [2, "Check the login", await checkStep(secret, fn)];
  }
  if (kind === "existing") return [1, "Choose a function", await existingStep(secret)];
  if (KINDS.has(kind)) return [1, `Create the function: ${KINDS.get(kind).title}`, await functionForm(secret, kind, backTo(secret), made)];
  return [0, "What does this secret hold?", await kindStep(secret)];
}

/** Looks up a function by name. The caller may be allowed to use it without being allowed to read its configuration. */
async function functionCalled(name) {
  const fn = await findFunction(name).catch((error) => {
    if (error.code !== "AccessDenied") throw error;
    return { FunctionName: name, FunctionArn: arnOf("lambda", `function:${name}`) };
  });
  if (!fn) throw new Error(`There is no function ${name}. Go back, and choose or create one.`);
  return fn;
}

function secretStep() {
  const name = secretField("Secret", "Type any part of its name.", { required: true });
  const next = async () => goTo(await secrets("DescribeSecret", { SecretId: name.read() }));
  return h("section.card.stack", h("h2", "Which secret?"), form(name.element, submitButton("Next"), next));
}

async function kindStep(secret) {
  const choice = ([kind, { title, about }]) => {
    const id = newID();
    return h("li", h("a", { href: setupAddress(secret, { kind }), "aria-describedby": id }, title), h("small", { id }, about));
  };
  return [await resumeNotice(secret), h("ul.kinds", [...KINDS, ["existing", EXISTING]].map(choice))];
}

async function existingStep(secret) {
  const functions = await ifAllowed(listFunctions());
  const own = ["To upload a program of your own, run ", h("code", "conclave function create NAME --zip-file FILE --secret NAME"), "."];
  if (functions?.length === 0) return [quiet("This account has no function yet."), quiet(own), backTo(secret)];
  const options = functions?.map((fn) => [fn.FunctionName, `${fn.FunctionName} · ${kindInWords(fn)}`]);
  const choice = options ? select(Object.fromEntries(options)) : input({ required: true });
  const next = async () => goTo(secret, { function: (await functionCalled(functionName(choice.value.trim()))).FunctionName });
  const hint = options ? own : "Its name. To see a list, you need lambda:ListFunctions.";
  return form(field("Function", choice, hint), [submitButton("Next"), backTo(secret)], next);
}

const summary = (fn) => facts({ Function: fn.FunctionName, Kind: fn.Handler && kindInWords(fn), Role: fn.Role?.split("/").at(-1) });

async function checkStep(secret, fn) {
  const next = button("Skip the check", () => goTo(secret, { function: fn.FunctionName, step: "schedule" }));
  const { content, starter } = await checker(secret, fn, (hasPassed) => {
    fill(next, hasPassed ? "Choose a schedule" : "Skip the check");
    next.classList.toggle("primary", hasPassed);
    starter.classList.toggle("primary", !hasPassed);
  });
  const about = quiet("The check tests the role's rights, a runner, the network and the current login. It changes no password.");
  return [summary(fn), about, content, h(".row.buttons", starter, next, backTo(secret))];
}

async function scheduleStep(secret, fn) {
  const [editor, known, rotation] = await Promise.all([
    scheduleEditor(secret, { rotatesNow: !secret.LastRotatedDate }),
    knownRunners(),
    ifAllowed(conclave("DescribeRotation", { SecretId: secret.ARN })),
  ]);
  async function finish() {
    await rotate(secret.ARN, { RotationLambdaARN: fn.FunctionArn, ...editor.read() });
    changed("Rotation is on.", address("secrets", secret.Name, "rotation"));
  }
  const content = [
    runnerNotice(known, { name: fn.FunctionName, fn }),
    rotation?.State === "paused" && notice("warn", "A rotation is paused midway.", h("p", "It continues as soon as you turn rotation on.")),
    editor.element,
  ];
  const needs = [["secretsmanager:RotateSecret", secret.ARN], ["lambda:InvokeFunction", fn.FunctionArn]];
  return form(content, [submitButton("Turn on rotation", "", needs), backTo(secret, { function: fn.FunctionName })], finish);
}
