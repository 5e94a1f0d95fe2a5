// The single path for API calls from pages to the node. It also tracks outages.

import { termOf } from "./access-key.js";
import { CallError, fetchRegion, now, PATIENCE, resultOf, sendSigned } from "./node.js";
import { queryRequest } from "./query.js";
import { begin, emit, isCurrent, refuse, renew, session, signer } from "./session.js";
import { makeCredentials } from "./signature.js";

/**
 * In milliseconds: how long a read waits for a quorum, the interval between probes during an outage, and how long
 * pasted temporary credentials are used.
 */
const MAJORITY_PATIENCE = 3_000;
const PROBE_PAUSE = 2_000;
const PASTED_LENGTH = 3_600_000;

const stsRequest = (action) => queryRequest("sts", "2011-06-15", action);

/**
 * Exchanges an access key for a console session. Credentials with a session token are already temporary, and are used
 * directly.
 */
export async function signIn(id, secret, token) {
  const region = await fetchRegion();
  session.outage = undefined;
  const credentials = await makeCredentials(id, secret, token, now());
  const { Arn: arn, Credentials: made } = await call(stsRequest(token ? "GetCallerIdentity" : "GetConsoleSession"), { credentials, region });
  if (made) await begin({ arn, region, ...(await termOf(made, Date.parse(made.Expiration) - now())) });
  else await begin({ arn, region, credentials, isPasted: true, renewAt: Infinity, endsAt: Date.now() + PASTED_LENGTH });
}

/**
 * Sends an API request. A read that gets no quorum is retried as a stale read from the node's local data. `own`, if
 * given, signs the request instead of the session.
 *
 * During an outage, `session.outage` is `{ isSilent }` (the node is unreachable) or `{ dataFrom }` (no quorum).
 */
export async function call(request, own) {
  const isRead = /^(Get|List|Describe|Simulate|SearchSecrets|SearchParameters)/.test(request.action);
  const lacksMajority = session.outage && !session.outage.isSilent;
  if (lacksMajority && !isRead) throw new CallError("NoMajority", "");
  try {
    if (!isRead) return await send(request, PATIENCE, own);
    const sendStale = () => send({ ...request, headers: { ...request.headers, "x-conclave-consistency": "stale" } }, PATIENCE, own);
    if (lacksMajority) return await sendStale();
    return await send(request, MAJORITY_PATIENCE, own).catch((error) => {
      if (error.code === "NoAnswer" || error.code === "ServiceUnavailable") return sendStale();
      throw error;
    });
  } catch (error) {
    if (error.code === "NoAnswer") setOutage({ isSilent: true });
    throw error;
  }
}

/** Throws if the node is unreachable. */
export function reachNode() {
  return fetchRegion().catch((error) => {
    setOutage({ isSilent: true });
    throw error;
  });
}

/** Signs and sends a request. A write is resent only if the node rejected its credentials. */
async function send(request, patience, own, isRenewed) {
  const record = own ?? (await signer());
  const reply = await sendSigned(request, record, patience);
  if (!own && !isCurrent(record)) throw new Error("The session ended meanwhile. Check whether this was done.");
  noteAge(reply.response.headers.get("x-conclave-staleness"));
  try {
    return resultOf(request, reply);
  } catch (error) {
    if (!error.isOfCredentials || own || isRenewed) throw error;
    if (record.proof) {
      // Renewing distinguishes expired credentials from an ended session, and reports why the session ended.
      await renew(record);
      return send(request, patience, own, true);
    }
    if (request.service === "iam") {
      // IAM rejects GetSessionToken credentials with the same error as ended ones. An STS call distinguishes the two.
      await call(stsRequest("GetCallerIdentity"));
      throw new Error("IAM does not accept these temporary credentials. Sign in with an access key, or with the credentials of a role.");
    }
    await refuse(record, error);
    throw error;
  }
}

/**
 * Records an outage if a stale read's data is old or of unknown age. A node that reached a quorum while the read waited
 * was merely slow.
 */
function noteAge(staleness) {
  if (staleness === "unknown") setOutage({});
  else if (Number(staleness) >= MAJORITY_PATIENCE) setOutage({ dataFrom: session.outage?.dataFrom ?? now() - Number(staleness) });
}

function setOutage(outage) {
  if (JSON.stringify(outage) === JSON.stringify(session.outage)) return;
  session.outage = outage;
  emit("outage");
}

/**
 * Returns the current outage state, or undefined if the outage is over. GetCallerIdentity needs a quorum but no
 * permission; fetching the region needs only the node.
 */
async function probe() {
  const works = (attempt) => attempt.then(() => true, () => false);
  if (await works(send(stsRequest("GetCallerIdentity"), MAJORITY_PATIENCE))) return undefined;
  return (await works(fetchRegion())) ? { dataFrom: session.outage?.dataFrom } : { isSilent: true };
}

async function watch() {
  if (session.arn && session.outage) setOutage(await probe());
  setTimeout(watch, PROBE_PAUSE);
}

watch();
