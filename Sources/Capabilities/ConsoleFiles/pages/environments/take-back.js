// Reviews a change of an application's history, and takes it back.
//
// A value goes back as in `conclave secret rollback`: the label AWSCURRENT moves, and only from the version that the
// user has seen. That needs no read of a value, and the audit trail tells it from an edit. Only a login that rotates
// stays, so the rest of such a value becomes a new version.

import { secrets, unless } from "../api/services.js";
import { heldSecretsNotice } from "../rotation/holders.js";
import { isReplica } from "../secrets/badges.js";
import { needs } from "../secrets/needs.js";
import { KEPT_LOGIN_TEXT, rollBack } from "../secrets/owned-login.js";
import { restoreSecret } from "../secrets/restore.js";
import { compareValues } from "../secrets/value-view.js";
import { currentVersion, fetchValue, pendingVersion } from "../secrets/value.js";
import { ask, button, tell } from "../ui/actions.js";
import { callerName } from "../ui/callers.js";
import { h, notice } from "../ui/dom.js";
import { count, link, quiet, time } from "../ui/layout.js";
import { resolveGuess, versionsOf } from "./history-feed.js";

/**
 * @import { Line } from "./history-feed.js"
 * @import { Change } from "./history-replay.js"
 * @import { Secret, Version } from "./history-sources.js"
 * @typedef {"UpdateSecretVersionStage" | "DeleteSecret" | "RestoreSecret"} Operation
 */

const RECOVERY_DAYS = 30;
const LATER_SHOWN = 5;
const GUESS_ADVICE =
  "It may have been withdrawn, or never used: only a complete audit trail shows that. Compare the values first.";
const CHANGED =
  "Somebody has changed this variable meanwhile, so nothing was taken back. Close this dialog to see their change.";

/** @type {(line: Line) => string | undefined} The version that was current when the history was loaded. */
const seenVersion = ({ variable }) => currentVersion({ VersionIdsToStages: variable.secret?.SecretVersionsToStages });

/** @type {(line: Line) => Operation | undefined} Returns the call that undoes a change, unless none is left to undo. */
export function undoingCall(line) {
  const { secret, isUnlisted } = line.variable;
  if (!secret || isUnlisted) return undefined;
  const isLastOfKind = !line.later.some(({ kind }) => kind === line.kind);
  if (secret.DeletedDate) return line.kind === "deleted" && isLastOfKind ? "RestoreSecret" : undefined;
  if (line.kind === "created" || (line.kind === "restored" && line.recordId && isLastOfKind)) return "DeleteSecret";
  const mayDiffer = (line.isBeforeGuessed && line.recordId) || (line.before && line.before !== seenVersion(line));
  return mayDiffer ? "UpdateSecretVersionStage" : undefined;
}

/** @type {(operation?: Operation) => string} */
export const undoLabel = (operation) => (operation === "DeleteSecret" ? "Delete secret" : "Take back");

/**
 * Describes the secret anew, and returns it with the `reason` why the change cannot be taken back, if there is one.
 * @type {(line: Line, seen: Secret) => Promise<{ secret: any, reason?: string, advice?: unknown, isStale?: boolean }>}
 */
async function check(line, seen) {
  const secret = await unless("ResourceNotFound", secrets("DescribeSecret", { SecretId: seen.ARN }));
  if (!secret)
    return { secret, reason: "The secret was deleted for good, so nothing can be taken back.", isStale: true };
  if (isReplica(secret) || secret.CrossAccountPrimary) {
    const place = isReplica(secret) ? secret.PrimaryRegion : "the account that has the primary";
    return { secret, reason: `This secret is a replica. Take the change back in ${place}.` };
  }
  if (secret.RotationEnabled || pendingVersion(secret)) {
    if (!line.after || line.kind === "created") {
      const reason = "This secret rotates, so a database may depend on it. Delete or restore it on its own page.";
      return { secret, reason, advice: link("Open the secret", "secrets", secret.Name) };
    }
    if (!secret.HasOwnedLogin) {
      const reason =
        "A function rotates this secret, and the cluster cannot tell whether an older value still works. Edit the current value instead.";
      return { secret, reason, advice: link("Open the secret", "secrets", secret.Name) };
    }
  }
  if (currentVersion(secret) !== seenVersion(line) || Boolean(secret.DeletedDate) !== Boolean(seen.DeletedDate)) {
    return { secret, reason: CHANGED, isStale: true };
  }
  if (undoingCall(line) === "DeleteSecret" && secret.ReplicationStatus?.length) {
    const advice = link("Open its Replication tab", "secrets", secret.Name, "replication");
    return { secret, reason: "This secret has replicas, so it cannot be deleted. Remove them first.", advice };
  }
  return { secret };
}

/** @type {(secret: Secret, from: string, to: string, about: string) => Promise<void>} */
const compareVersions = (secret, from, to, about) =>
  compareValues(
    () => fetchValue(secret, from),
    () => fetchValue(secret, to),
    about,
    needs(secret, "GetSecretValue"),
  );

/** @type {(listed: Line, secret: Secret) => Promise<void>} Compares the values before and after a change. */
export async function compareChange(listed, secret) {
  const { before = "", after = "", isBeforeGuessed } = await resolveGuess(listed);
  const doubt = isBeforeGuessed ? " It is not certain that the first value was in use before it." : "";
  const about = `${secret.Name}, before and after this change.${doubt} Comparing counts as reading.`;
  await compareVersions(secret, before, after, about);
}

/** @type {(line: Line, describe: (change: Change) => unknown) => unknown} */
function laterNotice({ later }, describe) {
  const changes = later.filter(({ after }) => after).reverse();
  const items = changes.slice(0, LATER_SHOWN).map((change) => h("li", describe(change), ", ", time(change.at)));
  return (
    items.length > 0 && notice("warn", `This also undoes ${count(changes.length, "later change")}.`, h("ul", items))
  );
}

/** @type {(line: Line, secret: Secret, old: Version) => unknown[]} */
function valueReview(line, secret, old) {
  const author = old.ConclaveCreatedBy && ` by ${callerName(old.ConclaveCreatedBy)}`;
  const about = "From the current value to the one that comes back.";
  const compare = () => compareVersions(secret, seenVersion(line) ?? "", old.VersionId, about);
  const options = { tone: "", of: undefined, needs: needs(secret, "GetSecretValue") };
  return [
    h(
      "p",
      h("strong", secret.Name),
      ` gets back the ${secret.HasOwnedLogin ? "" : "whole "}value that was stored on `,
      time(old.CreatedDate),
      author,
      ".",
    ),
    line.isBeforeGuessed &&
      notice("warn", "It is not certain that this value was in use before the change.", h("p", GUESS_ADVICE)),
    secret.HasOwnedLogin
      ? h("p", KEPT_LOGIN_TEXT)
      : secret.RotationLambdaARN &&
        notice("warn", "This secret used to rotate.", h("p", "Its database may refuse the older password.")),
    h(".row", button("Compare values", compare, options), h("small", "Comparing counts as reading.")),
  ];
}

/**
 * Opens the review of a line for which `undoingCall` has a result. `describe` renders a change as a sentence.
 * `isWhole` says that the secret holds a whole environment.
 * @type {(listed: Line, seen: Secret, describe: (change: Change) => unknown, isWhole: boolean) => Promise<void>}
 */
export async function takeBack(listed, seen, describe, isWhole) {
  const [operation, line] = [undoingCall(listed), await resolveGuess(listed)];
  let state = await check(line, seen);
  /** @param {HTMLElement} dialog */
  const reloadIfStale = (dialog) =>
    dialog.addEventListener("close", () => state.isStale && dispatchEvent(new Event("refresh")));
  const isMove = operation === "UpdateSecretVersionStage";
  if (isMove && !line.before)
    state.reason ??= "The value from before this change is unknown. Choose one on the secret's Versions tab.";
  if (isMove && line.before === seenVersion(line)) {
    state.reason ??= `The value from before this change ${line.isBeforeGuessed ? "seems to be" : "is"} current already.`;
  }
  const old = isMove && !state.reason && (await versionsOf(seen)).find(({ VersionId }) => VersionId === line.before);
  if (isMove && !old)
    state.reason ??=
      "The value from before this change is gone: a secret keeps about 100 versions. Enter the value again under Variables.";
  if (state.reason)
    return reloadIfStale(
      tell("This change cannot be taken back", h("p", state.reason), state.advice && h("p", state.advice)),
    );

  const members = operation === "DeleteSecret" && { RecoveryWindowInDays: RECOVERY_DAYS };
  async function change() {
    state = await check(line, seen);
    if (state.reason) throw new Error(state.reason);
    try {
      if (isMove) await rollBack(seen.ARN, seenVersion(line), line.before);
      else if (operation === "RestoreSecret") await restoreSecret(seen.ARN);
      else await secrets(operation, { SecretId: seen.ARN, ...members });
    } catch (error) {
      // After any other error, such as a lost answer, the call itself may have made the change.
      if (/** @type {{ code?: string }} */ (error).code !== "InvalidParameter") throw error;
      state = await check(line, seen);
      throw state.reason ? new Error(state.reason) : error;
    }
  }

  const name = h("strong", seen.Name);
  const deletion = ` will be deleted${isWhole ? " with all its variables" : ""}, and applications cannot read it from then on. You can restore it for ${RECOVERY_DAYS} days.`;
  const effect = old
    ? valueReview(line, state.secret, old)
    : h("p", name, operation === "DeleteSecret" ? deletion : " will be restored, with its last value.");
  const held = operation === "DeleteSecret" && (await heldSecretsNotice([seen]));
  const content = [quiet(describe(line), ", ", time(line.at), "."), effect, held, laterNotice(line, describe)];
  const [title, tone, done] =
    operation === "DeleteSecret"
      ? ["Delete this secret?", "bad", "The secret is deleted."]
      : ["Take back this change?", "", "The change is taken back."];
  reloadIfStale(
    ask({ title, content, label: undoLabel(operation), tone, needs: undefined, change, done, next: undefined }),
  );
}
