// Multi-selection of secrets, and bulk actions on the selection.

import { mayUseAny } from "../api/rights.js";
import { ifAllowed, secrets } from "../api/services.js";
import { session } from "../api/session.js";
import { heldSecretsNotice } from "../rotation/holders.js";
import { ask, button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, input } from "../ui/forms.js";
import { count, quiet, table } from "../ui/layout.js";
import { pairsEditor } from "../ui/pairs.js";
import { inTurns } from "../ui/turns.js";
import { restoreSecret } from "./restore.js";

const REPLICA_WAIT_MILLISECONDS = 10_000;
const REPLICA_PAUSE_MILLISECONDS = 250;
const BULK_ACTIONS = ["TagResource", "ReplicateSecretToRegions", "RestoreSecret", "DeleteSecret"];

/**
 * The last selection and the URL of its list. It is restored only for that list, since it would be unexpected in any
 * other.
 */
let kept;
session.addEventListener("end", () => kept?.chosen.clear());

/**
 * Creates a selection that survives paging, searching and Back. `reload` redraws the list, and `place` returns the
 * list's URL.
 */
export function newSelection(reload, place) {
  const chosen = kept?.place === place() ? kept.chosen : new Map();
  let boxes = new Map();
  const every = checkbox({ onchange: () => set([...boxes.keys()], every.checked) });
  const everyField = checkField("Select all on this page", every);
  const actions = h(".row");
  const bar = h(".selection.row.spread", everyField, actions);
  mayUseAny(BULK_ACTIONS.map((action) => [`secretsmanager:${action}`])).then((isAllowed) => bar.classList.toggle("no-actions", !isAllowed));

  function set(some, isChosen) {
    for (const secret of some) isChosen ? chosen.set(secret.ARN, secret) : chosen.delete(secret.ARN);
    draw();
  }

  function draw() {
    if (chosen.size) kept = { chosen, place: place() };
    for (const [secret, box] of boxes) box.checked = chosen.has(secret.ARN);
    const checked = [...boxes.values()].filter((box) => box.checked).length;
    Object.assign(every, { checked: checked > 0 && checked === boxes.size, indeterminate: checked > 0 && checked < boxes.size });
    everyField.hidden = !boxes.size;
    const all = [...chosen.values()];
    // Disable the button only if the action is denied for every selected secret, so that one denial does not block the
    // rest.
    const offer = (label, right, open, tone) =>
      button(label, () => open(all, settle), { of: "selected", tone, needs: [`secretsmanager:${right}`, all.map(({ ARN }) => ARN)] });
    const clear = () => {
      every.focus();
      set(all, false);
    };
    fill(actions, all.length > 0 && [
      h("strong", `${all.length} selected`),
      offer("Tag", "TagResource", tag),
      offer("Replicate", "ReplicateSecretToRegions", replicate),
      all.every((secret) => secret.DeletedDate) ? offer("Restore", "RestoreSecret", restore) : offer("Delete", "DeleteSecret", remove, "bad"),
      button("Clear", clear, { of: "selection" }),
    ]);
  }

  function settle(done) {
    set(done, false);
    if (chosen.size) reload();
  }

  return {
    bar,
    /** Sets the secrets on the current page. */
    show(some) {
      const boxOf = (secret) => checkbox({ "aria-label": `Select ${secret.Name}`, onchange: ({ target }) => set([secret], target.checked) });
      boxes = new Map(some.map((secret) => [secret, boxOf(secret)]));
      // Refresh the selected entries, whose secrets may have changed since they were selected.
      set(some.filter((secret) => chosen.has(secret.ARN)), true);
    },
    box: (secret) => h("label.check", boxes.get(secret)),
  };
}

/**
 * Asks for confirmation once, then changes each secret with separate calls. `prepare` reads the form and returns the
 * steps to run for each secret. After a partial failure the dialog stays open, lists the failed secrets with reasons,
 * and retries only those. With `dependsOnOrder`, a refused secret is tried again as long as others succeed.
 */
function askForAll(all, settle, { verb, content, label = verb, tone, prepare, done, dependsOnOrder }) {
  let left = all;
  const what = count(all.length, "secret");
  const names = h(".stack", h("ul.chosen", { tabindex: 0, "aria-label": "Selected secrets" }, all.map((secret) => h("li", secret.Name))));
  const progress = h("small", { role: "status" });

  async function change() {
    const errors = new Map();
    // The secrets that have passed every step so far. Closing the dialog skips any that have not been started.
    let succeeded = left;
    for (const step of prepare()) {
      const passed = [];
      const work = async (secret) => {
        await step(secret);
        fill(progress, `${passed.push(secret)} of ${left.length}…`);
      };
      for (let waiting = succeeded; waiting.length; ) {
        const failed = await inTurns(waiting, work, () => names.isConnected);
        failed.forEach((error, secret) => errors.set(secret, error));
        const goesOn = dependsOnOrder && failed.size < waiting.length;
        waiting = goesOn ? waiting.filter((secret) => failed.get(secret)?.code === "InvalidRequest") : [];
      }
      succeeded = passed;
    }
    fill(progress);
    left = left.filter((secret) => !succeeded.includes(secret));
    settle(succeeded);
    if (!left.length) return;
    fill(names, table(left, { Secret: (secret) => secret.Name, "Why it failed": (secret) => failureReason(errors.get(secret)) }));
    if (!names.isConnected) throw new Error(`Stopped. ${all.length - left.length} of ${what} succeeded. Check the others.`);
    const others = left.length < all.length ? ` The other ${all.length - left.length} succeeded.` : "";
    throw new Error(`${left.length} of ${what} failed.${others} “${label}” retries only those that failed.`);
  }

  ask({ title: `${verb} ${what}`, content: [names, content, progress], label, tone, change, done: done(what) });
}

export function failureReason(error) {
  if (!error) return "Not tried.";
  if (error.code === "NoAnswer") return "The node did not answer. Check whether this secret was changed.";
  return error.code === "NoMajority" ? "No majority of the nodes answers." : error.message;
}

function tag(all, settle) {
  const editor = pairsEditor("tag", [{ Key: "", Value: "" }]);
  function prepare() {
    const Tags = editor.read();
    if (!Tags.length) throw new Error("Enter the key of at least one tag.");
    return [({ ARN }) => secrets("TagResource", { SecretId: ARN, Tags })];
  }
  const content = [quiet("A tag with the same key gets the new value. Other tags stay."), editor.element];
  askForAll(all, settle, { verb: "Tag", content, label: "Save tags", prepare, done: (what) => `Tagged ${what}.` });
}

async function replicate(all, settle) {
  const editor = (await import("./replication.js")).replicaEditor({}, true);
  const force = checkbox();
  function prepare() {
    const replica = editor.read();
    const members = { AddReplicaRegions: [replica], ForceOverwriteReplicaSecret: force.checked };
    let deadline;
    return [
      ({ ARN }) => secrets("ReplicateSecretToRegions", { SecretId: ARN, ...members }),
      (secret) => awaitReplica(secret, replica.Region, (deadline ??= Date.now() + REPLICA_WAIT_MILLISECONDS)),
    ];
  }
  const content = [editor.element, checkField("Overwrite secrets of the same names there", force)];
  askForAll(all, settle, { verb: "Replicate", content, prepare, done: (what) => `Replicated ${what}.` });
}

/**
 * Polls until the replica is in sync, since the other region accepts or rejects it only after the call has returned.
 */
async function awaitReplica({ ARN }, region, deadline) {
  for (;;) {
    const described = await ifAllowed(secrets("DescribeSecret", { SecretId: ARN }));
    if (!described) throw new Error("The replica is requested. To see whether it arrives, you need secretsmanager:DescribeSecret.");
    const replica = described.ReplicationStatus?.find((each) => each.Region === region);
    if (replica?.Status === "InSync") return;
    if (replica?.Status === "Failed") throw new Error(replica.StatusMessage);
    if (Date.now() > deadline) throw new Error(`The replica is requested, but ${region} has not confirmed it yet. See its tab Replication.`);
    await new Promise((resolve) => setTimeout(resolve, REPLICA_PAUSE_MILLISECONDS));
  }
}

/** Creates the field for the recovery window in days. `them` is the hint's pronoun for what is being deleted. */
export function waitingPeriod(them) {
  const days = input({ type: "number", min: 7, max: 30, value: 30, required: true });
  return { element: field("Waiting period in days", days, `7 to 30. You can restore ${them} until then.`), read: () => days.valueAsNumber };
}

/** Returns a warning if one of the secrets has a rotation function, and so may be a personal login. */
export function remainingUserNotice(all) {
  const text = "The database user of a personal login remains, with its password and its open sessions. Rotate such a secret first.";
  return all.some((secret) => secret.RotationLambdaARN) && h("p", text);
}

async function remove(all, settle) {
  const period = waitingPeriod("them");
  function prepare() {
    const RecoveryWindowInDays = period.read();
    return [({ ARN }) => secrets("DeleteSecret", { SecretId: ARN, RecoveryWindowInDays })];
  }
  askForAll(all, settle, {
    verb: "Delete",
    content: [h("p", "Applications cannot read them from now on."), await heldSecretsNotice(all), remainingUserNotice(all), period.element],
    label: "Schedule deletion",
    tone: "bad",
    prepare,
    // A secret that a rotation needs can go once the rotated one has.
    dependsOnOrder: true,
    done: (what) => `Scheduled ${what} for deletion.`,
  });
}

function restore(all, settle) {
  const prepare = () => [({ ARN }) => restoreSecret(ARN)];
  askForAll(all, settle, { verb: "Restore", content: h("p", "Applications can read them again."), prepare, done: (what) => `Restored ${what}.` });
}
