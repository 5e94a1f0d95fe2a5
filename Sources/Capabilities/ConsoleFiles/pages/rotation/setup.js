// The dialog that sets up a secret's rotation. For a database login it shows the cluster's plan, and applies only that.

import { parseARN } from "../api/arn.js";
import { conclave, secrets } from "../api/services.js";
import { session } from "../api/session.js";
import { isReplica, withState } from "../secrets/badges.js";
import { button, changed, openDialog, say } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { form, submitButton } from "../ui/forms.js";
import { address, fold } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { applySetup, refuseLockout } from "./apply.js";
import { checkLogin } from "./check.js";
import { functionForm } from "./function-form.js";
import { forceChoice, isSamePlan, planQuestions, planView } from "./plan.js";
import { arnOf } from "./role.js";
import { knownRunners, runnerNotice } from "./runners.js";
import { scheduleEditor } from "./schedule-editor.js";
import { secretField } from "./secret-field.js";

const NO_RUNNERS = { Runners: [], Complete: true };

/** Shows `message` on the secret's Rotation tab, which follows a rotation or a check until it ends. */
export function showRotation(secret, message) {
  const tab = address("secrets", secret.Name, "rotation");
  changed(message, location.hash !== tab && tab);
}

/** Asks for a secret's name, and then opens the dialog. */
export function chooseSecret() {
  const name = secretField("Secret", "Type any part of its name.", { required: true });
  openDialog("Which secret?", (close) => form(name.element, [submitButton("Next"), button("Cancel", close)], () => openSetup(name.read()).then(close)));
}

async function rotatableSecret(SecretId) {
  const [secret] = await withState([await secrets("DescribeSecret", { SecretId })]);
  if (secret.DeletedDate) throw new Error("This secret is scheduled for deletion. Restore it first.");
  if (!secret.ARN.startsWith(arnOf("secretsmanager", ""))) throw new Error("This secret belongs to another account. Set up rotation in that account.");
  if (isReplica(secret)) throw new Error(`This is a replica. Set up rotation in ${secret.PrimaryRegion}, which has the primary.`);
  return secret;
}

async function loadPlan(secret, request) {
  const plan = await conclave("PlanRotation", request);
  // A promoted replica still refers to a function in another region, which cannot be kept.
  if (plan.Status !== "unchanged" || request.FunctionName || !secret.RotationLambdaARN || parseARN(secret.RotationLambdaARN).region === session.region) return plan;
  const Message = "This rotation was set up in another region. Choose the engine to set it up here, or rotate in another way.";
  return { ...plan, Status: "refused", Refusal: { Code: "engine", Message } };
}

export async function openSetup(SecretId) {
  const secret = await rotatableSecret(SecretId);
  const [schedule, kinds, runners] = await Promise.all([scheduleEditor(secret, { rotatesNow: true, foldsDates: true }), functionForm(secret), knownRunners()]);
  const [questions, force] = [planQuestions(), forceChoice()];
  const [summary, outcome] = [h(".stack", { role: "status" }), h(".stack", { role: "status" })];
  const submitter = submitButton("Save");
  // The second click of a double click would accept a plan that the first has only just shown.
  submitter.onclick = ({ detail }) => detail < 2;
  /** The plan on display, and the request that it answers. There is no plan after an error. */
  let plan, request;

  const readRequest = () => ({ SecretId: secret.ARN, FunctionName: kinds.namedFunction(), ...questions.read(), PasswordSettings: kinds.passwordSettings() });
  const isOutdated = () => JSON.stringify(readRequest()) !== JSON.stringify(request);
  const canApply = () => !kinds.usesPlan() || (["ready", "unchanged"].includes(plan?.Status) && !isOutdated());

  function draw() {
    planned.hidden = !kinds.usesPlan();
    force.showFor(kinds.usesPlan() && schedule.read().RotateImmediately ? plan : undefined);
    const planLabel = plan?.Login && !plan.Refusal ? "Update the plan" : "Show the plan";
    fill(submitter, !canApply() ? planLabel : schedule.read().RotateImmediately ? "Save and rotate" : "Save");
  }

  /** Shows the plan for the present input, and returns whether it is the one that was on display. */
  async function updatePlan(Force) {
    const [old, asked] = [plan, readRequest()];
    try {
      plan = await loadPlan(secret, { ...asked, Force });
      const isOtherKind = asked.FunctionName && !plan.Login && !plan.Refusal;
      fill(summary, !isOtherKind && planView(plan), plan.Login && runnerNotice(runners ?? (!plan.HasRunner && NO_RUNNERS), { name: plan.Function?.Name }));
      if (!isOtherKind) questions.showFor(plan);
    } catch (error) {
      plan = undefined;
      fill(summary, problem(error));
    }
    request = asked;
    draw();
    return isSamePlan(old, plan);
  }

  async function confirmPlan() {
    if (!kinds.usesPlan()) return;
    if (!(await updatePlan(force.isChosen()))) throw new Error("The plan has changed, so nothing was rotated. Read it, and save again.");
    if (schedule.read().RotateImmediately && !force.isChosen()) refuseLockout(plan, "Follow the advice above, or save without rotating.");
  }

  async function apply() {
    await confirmPlan();
    if (kinds.usesPlan() && plan.Status === "ready" && !plan.HasRunner) throw new Error("Nothing was changed, since no runner can check the login.");
    const [setup, rules] = [await kinds.read(plan), schedule.read()];
    async function verify(fn) {
      if (setup.checks) await checkLogin(secret, fn, setup.binding, outcome, () => dialog.open).then(confirmPlan);
      if (!dialog.open) throw new Error("The set-up was cancelled.");
    }
    const warning = await applySetup(secret, { ...setup, rules, verify, isForced: force.isChosen() });
    dialog.close();
    showRotation(secret, `${rules.RotateImmediately ? "The rotation has begun." : "Rotation is on."} ${warning}`.trim());
  }

  async function submit() {
    fill(outcome);
    submitter.focus();
    fields.disabled = true;
    try {
      if (canApply()) return await apply();
      await updatePlan();
      summary.scrollIntoView({ block: "nearest" });
    } catch (error) {
      if (!dialog.open) return say(`${error.message} ${error.warning ?? ""}`);
      questions.showAfter(error.failedStage);
      fill(outcome, error.view ?? problem(error), error.warning && notice("warn", error.warning));
      outcome.scrollIntoView({ block: "nearest" });
    } finally {
      fields.disabled = false;
    }
  }

  const planned = h(".stack", summary, questions.element);
  await updatePlan();
  const hasLogin = plan?.Status !== "noLogin";
  const whyNoPlan = !hasLogin && planView(plan);
  if (!hasLogin) kinds.dropPlan();
  const content = [
    secret.RotationState === "paused" && notice("", "A rotation is paused midway.", h("p", "It continues as soon as you save.")),
    hasLogin ? [planned, fold("Rotate in another way", kinds.element)] : [whyNoPlan, kinds.element, planned],
    schedule.element,
    force.element,
    fold("More settings", kinds.settings),
  ];
  const fields = h("fieldset.stack", { oninput: draw }, content);
  draw();
  const dialog = openDialog(`Rotate ${secret.Name}`, (close) => form([fields, outcome], [submitter, button("Cancel", close)], submit));
  dialog.classList.add("setup");
  // Starting at the title keeps the plan in view on a phone.
  Object.assign(dialog.querySelector("h2"), { tabIndex: -1 }).focus();
}
