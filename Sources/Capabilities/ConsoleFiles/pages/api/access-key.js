// Renews and revokes a console session that was obtained with an access key.

import { jsonRequest, now, resultOf, sendSigned } from "./node.js";
import { makeCredentials } from "./signature.js";

const MINUTE = 60_000;

/**
 * Returns the credentials and their renewal and end times; `length` is in milliseconds. Renewal is early, so that the
 * credentials outlast the idle timeout whenever the last tab closes. A lifetime well under an hour marks the session's
 * final credentials, which are not renewed.
 */
export async function termOf({ AccessKeyId, SecretAccessKey, SessionToken }, length) {
  const credentials = await makeCredentials(AccessKeyId, SecretAccessKey, SessionToken, now());
  return { credentials, renewAt: length > 55 * MINUTE ? Date.now() + 20 * MINUTE : Infinity, endsAt: Date.now() + length };
}

async function ask(action, record) {
  const request = { ...jsonRequest("conclave", "Conclave", action), keepalive: true };
  return resultOf(request, await sendSigned(request, record));
}

export const renew = (record) => ask("RenewConsoleSession", record).then((made) => termOf(made, made.ExpiresIn * 1000));
export const revoke = (record) => ask("EndConsoleSession", record);
