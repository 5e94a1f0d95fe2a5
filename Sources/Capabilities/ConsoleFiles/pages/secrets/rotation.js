// A secret's rotation tab: schedule, status, and step log.

import { parseARN } from "../api/arn.js";
import { missingRight } from "../api/rights.js";
import { conclave, secrets } from "../api/services.js";
import { session } from "../api/session.js";
import { planWith, refuseLockout, rotateAsPlanned } from "../rotation/apply.js";
import { checkNeeds, errorText, resultNotice, startCheck } from "../rotation/check.js";
import { holdersCard } from "../rotation/holders.js";
import { functionName } from "../rotation/lambda.js";
import { isOwed, rotateNow, waitNotices } from "../rotation/rotate-now.js";
import { knownRunners, runnerNotice } from "../rotation/runners.js";
import { rotate, scheduleEditor } from "../rotation/schedule-editor.js";
import { inWords } from "../rotation/schedule.js";
import { openSetup } from "../rotation/setup.js";
import { asRotation, clusterPauseNotice, stateBadge } from "../rotation/state.js";
import { ask, button, changeButton } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { ago, badge, card, count, facts, link, live, quiet, table, time } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { noteIfLacking } from "../ui/rights.js";
import { withState } from "./badges.js";
import { currentVersion } from "./value.js";

const EVENTS = {
  started: ["Started"],
  stepDone: ["Step done"],
  stepFailed: ["Step failed", "bad"],
  succeeded: ["Succeeded", "good"],
  abandoned: ["Abandoned", "warn"],
  paused: ["Paused", "warn"],
  testStarted: ["Check started"],
  testSucceeded: ["Check passed", "good"],
  testFailed: ["Check failed", "bad"],
};

const isLoginInDoubt = ({ LockedOut, Login, LoginCheck, LoginDiffers }) => LockedOut || Login || LoginCheck || LoginDiffers;

export async function rotationTab(secret) {
  const draw = (rotation) => [notices(secret, rotation), settingsCard(secret, rotation), holdersCard(rotation), rotation.Events.length > 0 && logCard(rotation)];
  if (await missingRight(["conclave:DescribeRotation", secret.ARN])) return summaryCard(secret);
  const withoutLog = async (error) => [await summaryCard(secret), card("Log of steps", [], problem(error))];
  const isWaiting = (rotation) => isOwed(rotation.EndPrevious) || rotation.WaitsFor || rotation.BlockingHolderCount;
  const goesOn = (rotation) => isWaiting(rotation) || rotation.isChecking || isLoginInDoubt(rotation) || (rotation.State !== "paused" && rotation.VersionId) || missingRunner(rotation);
  return live(() => load(secret), draw, goesOn).catch(withoutLog);
}

/** Renders what is known about a rotation without DescribeRotation. */
function summaryCard(secret) {
  const loadSummary = async () => asRotation((await withState([secret]))[0]);
  return live(loadSummary, (rotation) => [loginNotice(secret, rotation), settingsCard(secret, rotation)], isLoginInDoubt);
}

async function load(secret) {
  const rotation = await conclave("DescribeRotation", { SecretId: secret.ARN, ListDependants: true });
  // The API reports a check with the same states as a rotation, unless the check runs alongside a rotation.
  const isOnlyCheck = !rotation.Checking && rotation.Events.at(-1)?.Kind === "testStarted";
  const isOn = Boolean(rotation.RotationEnabled && rotation.RotationLambdaARN);
  const needsRunner = rotation.State !== "replica" && !rotation.ClusterPaused && (isOn || rotation.VersionId);
  const runners = needsRunner && { known: await knownRunners(), isWaiting: rotation.State === "waiting" || rotation.LoginCheck === "pending" };
  const withoutCheck = isOnlyCheck && { State: isOn ? "idle" : "off", VersionId: undefined };
  return { ...rotation, ...withoutCheck, RotationEnabled: isOn, isChecking: isOnlyCheck || rotation.Checking, runners };
}

const missingRunner = ({ runners, RotationLambdaARN = "" }) =>
  runners && runnerNotice(runners.known, { name: functionName(RotationLambdaARN), isWaiting: runners.isWaiting });

const rotateNeeds = (secret, rotation) => [["secretsmanager:RotateSecret", secret.ARN], ["lambda:InvokeFunction", rotation.RotationLambdaARN]];
const stop = (secret) => secrets("CancelRotateSecret", { SecretId: secret.ARN });
const stopNeeds = (secret) => ["secretsmanager:CancelRotateSecret", secret.ARN];

function checkButton(secret, rotation) {
  const needs = checkNeeds(secret, rotation.RotationLambdaARN);
  return changeButton("Check the login", () => startCheck(secret), "The check has begun.", { needs });
}

const rotationLink = (name) => link(name, "secrets", name, "rotation");

function boundLogin(login) {
  if (!login) return "A login that you may not read";
  const details = [login.Engine, login.Tls !== "default" && `TLS ${login.Tls}`, login.Administrator && `administrator ${login.Administrator}`];
  return [`${login.User} at ${login.Server}`, h("small", details.filter(Boolean).join(", "))];
}

function previousLogin({ PreviousLoginWorks, LastRotatedDate, EndPrevious }) {
  if (!LastRotatedDate || isOwed(EndPrevious)) return undefined;
  const ended = EndPrevious?.OldLogin === "ended" && h("small", "The old login of the request on ", time(EndPrevious.RequestDate), " has ended.");
  if (PreviousLoginWorks === false) return "No longer works";
  return [PreviousLoginWorks ? "Still works" : "May still work", ended, h("small", "If it has leaked, Rotate now can end it.")];
}

function settingsCard(secret, rotation) {
  if (rotation.Owner) return card("Rotation", [], h("p", "This URL rotates with ", rotationLink(rotation.Owner), ", which has the same database login."));
  const { RotationLambdaARN: functionARN, RotationRules: rules } = rotation;
  const needs = rotateNeeds(secret, rotation);
  const toSetup = (label, tone) => button(label, () => openSetup(secret.ARN), { tone, needs: needs[0] });
  const limit = (what) => secret.isEditable && noteIfLacking(needs[0], (right) => `You may not ${what}. Ask an administrator to do it, or for the right ${right}.`);
  if (!rotation.RotationEnabled || !functionARN) {
    // A promoted replica still refers to a function in another region, which cannot be reused here.
    const mayReuse = parseARN(functionARN).region === session.region && rotation.State !== "paused";
    const again = mayReuse && button("Turn on again", () => turnOnAgain(secret, rotation), { needs });
    const check = mayReuse && rotation.LockedOut && checkButton(secret, rotation);
    const about = quiet("Rotation is off. With it, the secret gets a new value on a schedule.");
    return card("Rotation", secret.isEditable && [toSetup("Set up rotation", rotation.State === "paused" ? "" : "primary"), again, check], about, limit("set up rotation"));
  }
  // The API rejects these actions while a rotation is in progress.
  const actions = !rotation.VersionId && [
    button("Rotate now", () => rotateNow({ ...secret, RotationLambdaARN: functionARN }), { tone: "primary", needs }),
    checkButton(secret, rotation),
    button("Edit schedule", () => editSchedule(secret, rotation), { needs }),
    toSetup("Change set-up"),
    changeButton("Turn off", () => stop(secret), "Rotation is turned off.", { needs: stopNeeds(secret) }),
  ];
  const moment = (when) => when && [ago(when), h("small", time(when))];
  const settings = facts({
    State: stateBadge(rotation),
    Schedule: [inWords(rules), rules?.Duration && h("small", `within ${count(parseInt(rules.Duration), "hour")}`)],
    "Last rotated": moment(rotation.LastRotatedDate) ?? "Never",
    "Previous login": previousLogin(rotation),
    "Bound to": rotation.Bound && boundLogin(rotation.BoundLogin),
    "Login last worked": moment(rotation.LastLoginDate),
    "Next rotation": !rotation.VersionId && secret.isEditable && moment(rotation.NextTryDate),
    "Next rotation by": !rotation.Events && moment(rotation.NextRotationDate),
    Followers: rotation.Followers?.map((name) => h("div", rotationLink(name))),
    Function: h("span", { title: functionARN }, functionName(functionARN)),
  });
  return card("Rotation", secret.isEditable && actions, settings, limit("rotate this secret or change its rotation"));
}

async function editSchedule(secret, rotation) {
  const editor = await scheduleEditor(rotation, { rotatesNow: false });
  ask({ title: "Edit the schedule", content: editor.element, change: () => rotateAsPlanned(secret, editor.read()), done: "The schedule is saved." });
}

async function turnOnAgain(secret, rotation) {
  const editor = await scheduleEditor(rotation, { rotatesNow: !rotation.LastRotatedDate });
  const change = () => rotateAsPlanned(secret, { RotationLambdaARN: rotation.RotationLambdaARN, ...editor.read() });
  ask({ title: "Turn on rotation again", content: editor.element, label: "Turn on rotation", change, done: "Rotation is on." });
}

function undoButton(secret, MoveToVersionId) {
  const move = { SecretId: secret.ARN, VersionStage: "AWSCURRENT", MoveToVersionId, RemoveFromVersionId: currentVersion(secret) };
  const needs = ["secretsmanager:UpdateSecretVersionStage", secret.ARN];
  return changeButton("Undo the change", () => secrets("UpdateSecretVersionStage", move), "The earlier version is current again.", { needs });
}

function differenceNotice(secret, { DifferingParts = ["login"], RollbackVersionId }) {
  const parts = DifferingParts.map((part) => (part === "tls" ? "TLS mode" : part)).join(" and ");
  const advice = h("p", "Put the former login back. If the change is right, confirm a new plan.");
  const plan = button("Plan again", () => openSetup(secret.ARN), { needs: ["secretsmanager:RotateSecret", secret.ARN] });
  const actions = secret.isEditable && h(".row", RollbackVersionId && undoButton(secret, RollbackVersionId), plan);
  return notice("warn", `The secret is not rotated, because it has another ${parts} than the rotation was set up with.`, advice, actions);
}

function loginNotice(secret, rotation) {
  const { LockedOut, LockoutCause, Login, LoginCheck, RollbackVersionId } = rotation;
  if (LockoutCause === "unfinished") return notice("bad", "Applications cannot log in until a rotation finishes.");
  if (LockedOut || Login === "refused") {
    const advice = h("p", "Make the version with the database's password current. Or set the current password in the database, and check the login.");
    const undo = RollbackVersionId && secret.isEditable && h(".row", undoButton(secret, RollbackVersionId));
    return notice("bad", "The database refuses the current password, so applications cannot log in.", advice, undo);
  }
  if (LoginCheck === "pending") return notice("", "The new current value is being checked.");
  if (rotation.LoginDiffers) return differenceNotice(secret, rotation);
  return (Login || LoginCheck) && notice("warn", "The current value is not known to log in.");
}

function notices(secret, rotation) {
  // A result says nothing about a value that has become current since.
  const last = rotation.LoginCheck === "pending" ? undefined : rotation.Events.at(-1);
  const isOutdated = isLoginInDoubt(rotation) || secret.LastChangedDate > last?.Date;
  const hasResult = rotation.State !== "replica" && (last?.Kind === "testFailed" || (last?.Kind === "testSucceeded" && !isOutdated));
  const check = rotation.isChecking ? notice("", "A check of the login is under way.") : hasResult && resultNotice(last);
  const waits = waitNotices({ ...secret, RotationLambdaARN: rotation.RotationLambdaARN }, rotation, rotateNeeds(secret, rotation));
  return [clusterPauseNotice(rotation), loginNotice(secret, rotation), waits, progress(secret, rotation), notesNotice(rotation), check, missingRunner(rotation)];
}

/** Renders what the steps of the last successful rotation have reported. */
function notesNotice({ RemainingSessions, Notes = [] }) {
  const notes = Notes.map((note) => h("p", `Note: ${note}.`));
  if (RemainingSessions) return notice("warn", "Open sessions may remain.", h("p", `Cause: ${RemainingSessions}.`), notes);
  return notes.length > 0 && notice("warn", "The last rotation succeeded, with notes.", notes);
}

function progress(secret, rotation) {
  const { State, Step, VersionId, Failures, FailingSince, Events } = rotation;
  const passwordSet = Events.findLast((event) => event.Kind === "stepDone" && event.Step === "setSecret");
  if (!VersionId) {
    const advice = `The database may have the password of version ${passwordSet?.VersionId}, and not the current one. Check the login.`;
    return FailingSince && notice("bad", "A rotation was abandoned after setSecret.", h("p", advice));
  }
  const error = Events.findLast((event) => event.VersionId === VersionId && event.Kind === "stepFailed");
  const isSet = passwordSet?.VersionId === VersionId;
  const content = [
    error && errorText(error),
    h("p", isSet ? "The function has set the new password, but the secret's current value is still the old one." : "The old value is still current."),
    State === "failing" && h("small", `${count(Failures, "attempt")} failed. The next retry is `, ago(rotation.NextTryDate), "."),
    !secret.DeletedDate && h(".row", controls(secret, rotation, isSet)),
  ];
  if (State === "paused") return notice("warn", `The rotation is paused at ${Step}.`, content);
  if (error) return notice("bad", `The rotation fails at ${error.Step}.`, content);
  return notice("", State === "running" ? `The runner ${rotation.Runner} works on ${Step}.` : `The step ${Step} waits for a runner.`, content);
}

function controls(secret, rotation, isSet) {
  const SecretId = secret.ARN;
  const risk = isSet ? "The database has the new password already" : "If setSecret has begun, the database may have the new password already";
  const abandon = () =>
    ask({
      title: "Abandon this rotation?",
      content: h("p", `${risk}, while applications keep getting the old one. The new value stays readable under Versions.`),
      label: "Abandon",
      tone: "bad",
      change: () => conclave("AbandonRotation", { SecretId }),
      done: "The rotation is abandoned.",
    });
  const pause = () => {
    const content = h("p", `This turns rotation off and ends the retries, until you resume. ${risk}.`);
    ask({ title: "Pause this rotation?", content, label: "Pause", change: () => stop(secret), done: "The rotation is paused." });
  };
  // Once there is a pending password, finishing the rotation may be what repairs a lockout.
  const gate = async () => rotation.Step === "createSecret" && refuseLockout(await planWith(secret, rotation.RotationLambdaARN), "Try again later, or abandon it and use Rotate now.");
  const retry = () => gate().then(() => conclave("RetryRotation", { SecretId }));
  const isPaused = rotation.State === "paused";
  return [
    isPaused && changeButton("Resume", () => gate().then(() => rotate(SecretId)), "The rotation continues.", { tone: "primary", needs: rotateNeeds(secret, rotation) }),
    !isPaused && rotation.Failures > 0 && changeButton("Retry now", retry, "The retry has begun.", { needs: ["conclave:RetryRotation", SecretId] }),
    (isPaused || rotation.Failures > 0) && checkButton(secret, rotation),
    !isPaused && button("Pause", pause, { needs: stopNeeds(secret) }),
    button("Abandon", abandon, { tone: "bad", needs: ["conclave:AbandonRotation", SecretId] }),
  ];
}

function logCard(rotation) {
  // Earlier successes are not green while the login is in doubt.
  const eventBadge = ([text, tone]) => badge(text, tone === "good" && isLoginInDoubt(rotation) ? "" : tone);
  const columns = {
    Time: (event) => time(event.Date),
    Event: (event) => h(".whole", eventBadge(EVENTS[event.Kind] ?? [event.Kind])),
    Step: (event) => /^(step|succeeded)/.test(event.Kind) && h(".whole", event.Step),
    Detail: (event) => event.Detail,
  };
  return card("Log of steps", [], h(".rotation-log", table(rotation.Events.toReversed(), columns)));
}
