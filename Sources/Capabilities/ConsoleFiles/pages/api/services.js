// Clients for the public API's services. Each is a function that takes an operation name and its request members.

import { call } from "./client.js";
import { jsonRequest } from "./node.js";
import { queryRequest } from "./query.js";

const jsonService = (service, prefix) => (action, members) => call(jsonRequest(service, prefix, action, members));

/** Conclave's own members of AWS's operations, which keep a rotation working. */
const ROTATION_SAFEGUARDS = {
  DeleteSecret: { KeepIfNeeded: true },
  DescribeSecret: { CheckLogin: true },
  PutSecretValue: { Login: "same" },
  RestoreSecret: { ResumeRotation: true },
  UpdateSecret: { Login: "same" },
  UpdateSecretVersionStage: { Login: "same" },
};
const secretsManager = jsonService("secretsmanager", "secretsmanager");

export const secrets = (action, members) => secretsManager(action, { ...ROTATION_SAFEGUARDS[action], ...members });
export const ssm = jsonService("ssm", "AmazonSSM");
export const kms = jsonService("kms", "TrentService");
export const cloudTrail = jsonService("cloudtrail", "CloudTrail_20131101");
export const conclave = jsonService("conclave", "Conclave");
export const iam = (action, members) => call(queryRequest("iam", "2010-05-08", action, members));

/** Fetches all pages of an operation and concatenates their lists called `name`. */
export async function all(service, action, name, members = {}) {
  const found = [];
  for (let next = {}; ; ) {
    const page = await service(action, { ...members, ...next });
    found.push(...(page[name] ?? []));
    next = { NextToken: page.NextToken, Marker: page.NextMarker ?? page.Marker };
    if (!next.NextToken && !next.Marker) return found;
  }
}

/** Resolves like the promise `answer`, but to undefined if it fails with the error `code`. */
export function unless(code, answer) {
  return answer.catch((error) => {
    if (error.code !== code) throw error;
  });
}

/** Resolves to undefined on AccessDenied, for data that a page can do without. */
export const ifAllowed = (answer) => unless("AccessDenied", answer);
