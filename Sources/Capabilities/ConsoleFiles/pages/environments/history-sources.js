// The two sources of a secret's history, its audit records and its versions, and what each of them says.

import { callerWithRole } from "../audit/records.js";
import { callerName } from "../ui/callers.js";

/**
 * @typedef {{ VersionId: string, CreatedDate: number, VersionStages?: string[], ConclaveCreatedBy?: string }} Version
 * @typedef {object} Secret An entry of SearchSecrets.
 * @property {string} ARN
 * @property {string} Name
 * @property {number} CreatedDate
 * @property {number} LastChangedDate
 * @property {number} [ValueCreatedDate]
 * @property {number} [DeletedDate]
 * @property {boolean} [HasOwnedLogin]
 * @property {string} [RotationLambdaARN]
 * @property {string} [PrimaryRegion]
 * @property {Record<string, string[]>} [SecretVersionsToStages]
 * @typedef {object} AuditRecord
 * @property {string} eventID
 * @property {string} eventName
 * @property {string} eventTime
 * @property {string} awsRegion
 * @property {string[]} secrets
 * @property {{ arn?: string }} userIdentity
 * @property {{ ARN: string, accountId: string }[]} resources
 * @property {{ versionStages?: string[], versionStage?: string, moveToVersionId?: string, removeFromVersionId?: string,
 *   forceDeleteWithoutRecovery?: boolean } | null} requestParameters
 * @property {{ versionId?: string } | null} responseElements
 * @property {{ VersionId?: string }} additionalEventData
 * @property {{ timeMillis: number }} [conclave]
 * @property {number} at The time in seconds since 1970, which no other record has.
 */

const WRITES = ["CreateSecret", "PutSecretValue", "UpdateSecret"];
/** The actions that bring back an earlier state. Each write of one restoration has a record. */
export const RESTORATIONS = [
  "UndoChange",
  "RestoreSecretFromSnapshot",
  "RestoreReplacedSecret",
  "RecoveredFromReplica",
];
/** The operations and events that the history needs. */
export const ACTIONS = [
  ...WRITES,
  ...RESTORATIONS,
  "UpdateSecretVersionStage",
  "DeleteSecret",
  "RestoreSecret",
  "RotateSecret",
  "RotationSucceeded",
  "ReplicationReceived",
  "SecretReplaced",
];
/** The longest time between a call's record and its effect. A record's time can be rounded up to a whole second. */
export const SLACK_SECONDS = 2;
/** The longest time that one call or restoration is taken to last. */
export const CALL_SECONDS = 30;

/** @type {(record: AuditRecord) => string} */
export const authorOf = (record) =>
  record.userIdentity.arn ? callerName(record.userIdentity.arn) : callerWithRole(record);

/** @type {(versions: Version[], label: string) => Version | undefined} */
export const labelled = (versions, label) => versions.find(({ VersionStages }) => VersionStages?.includes(label));

/**
 * Returns the version that a call stored. A call that repeats an older one, with the same token, stores nothing.
 * @type {(record: AuditRecord, versions: Version[]) => string | undefined}
 */
export function writtenBy({ eventName, responseElements, userIdentity: { arn }, at }, versions) {
  const id = responseElements?.versionId;
  if (RESTORATIONS.includes(eventName)) return id;
  const { CreatedDate = at, ConclaveCreatedBy = arn } = versions.find(({ VersionId }) => VersionId === id) ?? {};
  const isRepeat = CreatedDate < at - CALL_SECONDS || (arn && ConclaveCreatedBy !== arn);
  return WRITES.includes(eventName) && !isRepeat ? id : undefined;
}

/** @type {(record: AuditRecord) => { from?: string, to?: string }} How a call asked to move AWSCURRENT. */
export const moveIn = ({ requestParameters: members }) =>
  members?.versionStage === "AWSCURRENT" ? { from: members.removeFromVersionId, to: members.moveToVersionId } : {};

/** @type {(record: AuditRecord) => boolean} Whether a call placed AWSPREVIOUS by hand. */
export const setsPrevious = ({ requestParameters: members }) =>
  [members?.versionStage, ...(members?.versionStages ?? [])].includes("AWSPREVIOUS");

/** @type {(records: AuditRecord[]) => Map<string, string>} Returns who started the rotation to each version. */
export function rotationStarters(records) {
  const starters = new Map();
  for (const record of records) {
    const isStart = record.eventName === "RotateSecret";
    const version = isStart ? record.responseElements?.versionId : record.additionalEventData.VersionId;
    if (version && !starters.has(version)) starters.set(version, authorOf(record));
  }
  return starters;
}
