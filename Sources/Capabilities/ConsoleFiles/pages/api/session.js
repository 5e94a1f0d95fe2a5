// The session that all tabs share, including its renewal and expiry.
//
// The session record has `id`, `arn`, `region` and `credentials`, and the times `usedAt`, `renewAt` and `endsAt` by the
// browser's clock. A company sign-in also has `proof`, `refreshToken` and `expiresAt`, when its credentials expire.
// `isPasted` marks pasted temporary credentials, which the console cannot renew or revoke.

import * as accessKey from "./access-key.js";
import { parseARN } from "./arn.js";
import { fetchRegion, now } from "./node.js";
import * as oauth from "./oauth.js";
import { exclusively, transact } from "./store.js";

/** The idle timeout. This and the following durations are in milliseconds. */
export const IDLE_LIMIT = 30 * 60_000;
const IDLE_WARNING = IDLE_LIMIT - 2 * 60_000;
const USE_PRECISION = 10_000;
const RENEWAL_PAUSE = 15_000;

/**
 * The current session, with `region`, `arn` and `isPerson` (whether it is a company sign-in). It emits "begin", "idle",
 * "outage" and "end". The detail of "end" has `reason` and `keepsInput` (whether unsaved input is kept). In the tab that
 * ended the session it also has the pending `revocation`, and `revoke` to retry it.
 */
export const session = new EventTarget();
export const emit = (type, detail) => session.dispatchEvent(new CustomEvent(type, { detail }));
const tabs = new BroadcastChannel("conclave");
let current;
let renewal;
let pauseUntil = 0;
let isWarned = false;

const issuerOf = (record) => (record.proof ? oauth : accessKey);
const idleTime = (record) => Math.abs(Date.now() - record.usedAt);

function lapseOf(record) {
  if (idleTime(record) >= IDLE_LIMIT) return { reason: `You were signed out after ${IDLE_LIMIT / 60_000} minutes without activity.` };
  if (Date.now() >= record.endsAt) return { reason: "Your session has expired.", keepsInput: true };
}

/**
 * Reads or changes the session record. All access goes through this function, so an expired session is never revived.
 */
async function update(change = (record) => record, ending = { reason: "Your session has ended.", keepsInput: true }) {
  let found, lapse;
  const record = await transact((stored) => {
    [found, lapse] = [stored, stored && lapseOf(stored)];
    return change(lapse ? undefined : stored);
  });
  const isOver = (old) => old && old.id !== record?.id;
  if (record !== found) tabs.postMessage(isOver(found) && { ...(lapse ?? ending), id: found.id });

  const before = current;
  current = record;
  if (isOver(found) || isOver(before)) {
    // All tabs hit a timeout at the same time, but only the first still finds the stored record.
    if (!found && !ending.id) lapse = lapseOf(before);
    // The record can also vanish without a message from another tab, for example when site data is cleared.
    const old = isOver(found) ? found : !ending.id && before;
    const revoke = old && !old.isPasted ? () => revokeAtCluster(old) : undefined;
    session.arn = session.outage = undefined;
    emit("end", { ...(lapse ?? ending), revoke, revocation: revoke?.() });
  }
  if (!record || session.arn) return;
  Object.assign(session, { arn: record.arn, region: record.region, isPerson: Boolean(record.proof) });
  emit("begin");
}

/**
 * Revokes the session on the cluster, and returns the error, if any. The request is sent immediately, since the tab may
 * close, and is retried if the response corrected the clock.
 */
async function revokeAtCluster(record) {
  const offset = now() - Date.now();
  try {
    await issuerOf(record).revoke(record);
  } catch (error) {
    if (Math.abs(now() - Date.now() - offset) > 60_000) return revokeAtCluster(record);
    // Credentials that the cluster rejects need no revocation. The exception is an expired access key session: a copy
    // of it may have been renewed before it expired.
    if (!error.isOfCredentials || (!record.proof && error.code === "ExpiredToken")) return error;
  }
}

export const begin = (record) => update(() => ({ ...record, id: crypto.randomUUID(), usedAt: Date.now() }));
export const end = ({ id }, ending) => update((record) => (record?.id === id ? undefined : record), ending);
export const signOut = () => update(() => undefined, { reason: "You are signed out.", isChosen: true });
export const isCurrent = ({ id }) => current?.id === id;

/** Resumes the stored session, if any, and records user activity. */
export const noteUse = () => update((record) => record && { ...record, usedAt: Date.now() });

/** Renews the credentials of `old`, unless another tab already has. */
export function renew(old) {
  async function work() {
    await update();
    if (current?.credentials.token !== old.credentials.token) return;
    try {
      // A clock jump may be why renewal is due. Any response from the node corrects the clock offset.
      await fetchRegion();
      const term = await issuerOf(old).renew(old);
      await update((record) => (record?.id === old.id ? { ...record, ...term } : record));
    } catch (error) {
      if (!error.isOfCredentials) throw error;
      await refuse(old, error);
    }
  }
  return (renewal ??= exclusively(work).finally(() => (renewal = undefined)));
}

export function refuse(record, error) {
  return end(record, { reason: record.proof ? error.message : "Your session has ended, or its access key was switched off.", keepsInput: true });
}

/**
 * Returns the session record to sign with. After the computer wakes from sleep, the credentials may need renewing
 * first.
 */
export async function signer() {
  if (current && lapseOf(current)) await update();
  if (current && Date.now() >= Math.max(current.renewAt, current.expiresAt ?? current.endsAt)) await renew(current);
  if (!current) throw new Error("The session had ended, so this was not done.");
  return current;
}

async function watch() {
  if (current && (lapseOf(current) || (!isWarned && idleTime(current) >= IDLE_WARNING))) await update();
  if (isWarned !== Boolean(current && idleTime(current) >= IDLE_WARNING)) emit("idle", (isWarned = !isWarned));
  if (current && Date.now() >= Math.max(current.renewAt, pauseUntil)) renew(current).catch(() => (pauseUntil = Date.now() + RENEWAL_PAUSE));
  setTimeout(watch, 1000);
}

tabs.onmessage = ({ data: ending }) => (ending ? end(ending, ending) : update());
for (const type of ["keydown", "pointerdown", "wheel"]) {
  addEventListener(type, () => current && idleTime(current) >= USE_PRECISION && noteUse(), { capture: true, passive: true });
}
watch();

export const accountOf = (arn) => parseARN(arn).account;
export const ownAccount = () => accountOf(session.arn);

/** Builds an ARN in the caller's account. */
export function ownARN(service, region, resource) {
  const { partition, account } = parseARN(session.arn);
  return `arn:${partition}:${service}:${region}:${account}:${resource}`;
}
