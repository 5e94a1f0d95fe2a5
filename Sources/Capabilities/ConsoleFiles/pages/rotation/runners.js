// Shows the runners that execute functions, and how to start one if there is none.

import { parseARN } from "../api/arn.js";
import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { copyable } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { badge, card, count, live, quiet, table } from "../ui/layout.js";

/** A runner polls every second, and fails over to another node after eight seconds. */
const SILENT_SECONDS = 10;

const isAsking = (runner) => runner.SecondsSinceSeen <= SILENT_SECONDS;
const mayRun = (runner, name) => !name || !runner.Functions || runner.MoreFunctions || runner.Functions.includes(name);

/**
 * Returns the ListRunners response, or undefined if it is unavailable, in which case pages cannot tell whether a runner
 * exists.
 */
export async function knownRunners() {
  if (!(await missingRight(["conclave:ListRunners", "*"]))) return conclave("ListRunners").catch(() => undefined);
}

/**
 * Whether a runner is available for the named function, or for any function if `name` is omitted; undefined if unknown.
 * A runner at full capacity does not poll, so running invocations count too.
 */
export function hasRunner(known, name) {
  if (known?.Runners.some((runner) => mayRun(runner, name) && (isAsking(runner) || runner.Running))) return true;
  return known?.Complete ? false : undefined;
}

/** Returns the option that allows an HTTPS function's host, since a runner calls only hosts on its allow list. */
function hostOption(fn) {
  const host = fn?.Handler === "conclave.url" && fn.Environment?.Variables?.URL?.match(/^https:\/\/([\w.:-]+)(\/|$)/)?.[1];
  return host && `--allow-url-host=${host}`;
}

/** Renders instructions for starting a runner. `fn` is the function's configuration, if known. */
function howToStart(fn) {
  const command = [
    `conclave function runner --endpoint-url '${location.origin}' --region ${session.region}`,
    "--ca-bundle ca.pem --shared-credentials-file credentials",
    ["--work-dir ~/conclave-runner", hostOption(fn)].filter(Boolean).join(" "),
  ];
  const rights = "conclave:ReceiveInvocations, conclave:GetFunctionCode and conclave:CompleteInvocation";
  return [
    h("p", "Checks and rotations wait for a runner. Start one on a host that can reach the cluster and your databases:"),
    copyable(command.join(" \\\n  "), "the command"),
    h("small", `ca.pem is the cluster's CA. The file credentials holds an access key of this account with the rights ${rights}.`),
  ];
}

/**
 * Returns a warning if no runner is available. If the runners are unknown, returns a hint only when a step `isWaiting`.
 */
export function runnerNotice(known, { name, fn, isWaiting } = {}) {
  if (!known) return isWaiting && notice("", "If the wait lasts, no runner is running.", howToStart(fn));
  if (hasRunner(known, name)) return undefined;
  const title = hasRunner(known) ? `No runner takes the function ${name}.` : `No runner ${known.Complete ? "is running" : "was found"}.`;
  return notice("warn", title, !known.Complete && h("p", "Some nodes could not be asked."), howToStart(fn));
}

function stateBadge(runner) {
  if (isAsking(runner)) return badge("Connected", "good");
  if (runner.Running) return badge("Busy or gone");
  const minutes = Math.floor(runner.SecondsSinceSeen / 60);
  return badge(minutes ? `Silent for ${count(minutes, "minute")}` : "Silent", "warn");
}

export function runnersView() {
  const columns = {
    Runner: (runner) => h("strong", runner.Name || "No name"),
    State: stateBadge,
    Invocations: (runner) => String(runner.Running),
    Functions: (runner) => (runner.Functions ? [...runner.Functions, ...(runner.MoreFunctions ? ["and more"] : [])].join(", ") : "All"),
    Identity: (runner) => parseARN(runner.Caller).resource,
  };
  const order = (one, other) => isAsking(other) - isAsking(one) || `${one.Name} ${one.Caller}`.localeCompare(`${other.Name} ${other.Caller}`);
  const draw = (known) => [
    runnerNotice(known),
    card(
      "Runners",
      [],
      table(known.Runners.toSorted(order), columns, "No runner has asked for work in the last 30 minutes."),
      !known.Complete && quiet("A node does not answer. Its runners are missing here."),
    ),
  ];
  return live(() => conclave("ListRunners"), draw, () => true);
}
