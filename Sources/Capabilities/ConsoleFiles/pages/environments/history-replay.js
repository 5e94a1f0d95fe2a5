// Works out the changes of one secret from its audit records and its versions. Either source may be incomplete.

import { caller } from "../audit/records.js";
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
 * @property {string} [RotationLambdaARN]
 * @property {string} [PrimaryRegion]
 * @property {Record<string, string[]>} [SecretVersionsToStages]
 * @typedef {object} AuditRecord
 * @property {string} eventName
 * @property {string} eventTime
 * @property {string[]} secrets
 * @property {{ arn?: string }} userIdentity
 * @property {{ ARN: string, accountId: string }[]} resources
 * @property {{ versionStages?: string[], versionStage?: string, moveToVersionId?: string, removeFromVersionId?: string,
 *   forceDeleteWithoutRecovery?: boolean } | null} requestParameters
 * @property {{ versionId?: string } | null} responseElements
 * @property {{ VersionId?: string }} additionalEventData
 * @property {{ timeMillis: number }} [conclave]
 * @property {number} at The time in seconds since 1970, which no other record has.
 * @typedef {object} Change
 * @property {"created" | "changed" | "stored" | "tookBack" | "rotated" | "deleted" | "destroyed" | "restored"} kind
 *   "stored" is a version of which it is unknown whether it was ever current.
 * @property {number} at Seconds since 1970.
 * @property {string} [who]
 * @property {string} [before] The version that was current before.
 * @property {string} [after] The version that became current.
 * @property {boolean} [isRecorded] Whether the audit trail has the change.
 * @property {boolean} [isBeforeGuessed] Whether `before` is only the next older version.
 * @property {boolean} [isTimeGuessed] Whether the change may be earlier than `at`.
 */

const WRITES = ["CreateSecret", "PutSecretValue", "UpdateSecret"];
/** The operations and events that `changesOf` needs. */
export const ACTIONS = [
  ...WRITES,
  "UpdateSecretVersionStage",
  "DeleteSecret",
  "RestoreSecret",
  "RotateSecret",
  "RotationSucceeded",
];
const DRAFT_LABELS = ["CONCLAVE_EDIT", "AWSPENDING"];
/** Separates changes of the same time, to keep their order. */
export const TICK_SECONDS = 0.00001;

/** @param {AuditRecord} record */
const nameIn = (record) => (record.userIdentity.arn ? callerName(record.userIdentity.arn) : caller(record));

/** @param {AuditRecord} record */
const writtenBy = (record) => (WRITES.includes(record.eventName) ? record.responseElements?.versionId : undefined);

/** @type {(versions: Version[], label: string) => Version | undefined} */
const labelled = (versions, label) => versions.find(({ VersionStages }) => VersionStages?.includes(label));

/** Follows which version is current, and notes each step that changes something. */
class Replay {
  /** @type {Change[]} */ changes = [];
  /** @type {string | undefined} */ current;
  /** @type {boolean | undefined} Undefined until a step shows it. */ isDeleted;
  /** Whether the secret is known to have no value, so that its next version is current whatever its labels. */
  isEmpty = false;
  /** @type {Set<string>} */ written = new Set();
  /** @type {Set<string>} Versions that were written, and have not been current. */ drafts = new Set();
  /** @type {Map<string, string>} Who started the rotation to each version. */ rotations = new Map();

  /** @param {Change} change */
  note(change) {
    const at = Math.max(change.at, (this.changes.at(-1)?.at ?? 0) + TICK_SECONDS);
    this.changes.push({ ...change, at });
  }

  /** @type {(version: string, change: Change) => void} */
  makeCurrent(version, change) {
    this.note({ before: this.current, ...change, after: version });
    this.drafts.delete(version);
    [this.current, this.isEmpty] = [version, false];
  }

  /** @type {(version: string, step: Omit<Change, "kind">) => void} */
  moveTo(version, step) {
    const starter = this.rotations.get(version);
    if (!this.drafts.has(version)) this.makeCurrent(version, { ...step, kind: "tookBack" });
    else this.makeCurrent(version, starter ? { ...step, kind: "rotated", who: starter } : { ...step, kind: "changed" });
  }

  /** @param {AuditRecord} record */
  addRecord(record) {
    const { eventName, requestParameters: members } = record;
    const step = { at: record.at, who: nameIn(record), isRecorded: true };
    const [version, target] = [writtenBy(record), members?.moveToVersionId];
    const rotated = eventName === "RotationSucceeded" && record.additionalEventData.VersionId;
    if (eventName === "CreateSecret" && this.isDeleted === undefined) {
      this.note({ ...step, kind: "created" });
      [this.current, this.isEmpty] = [version, !version];
    } else if (version && !this.written.has(version)) {
      const labels = members?.versionStages ?? [];
      this.drafts.add(version);
      if (this.isEmpty || !labels.length || labels.includes("AWSCURRENT")) this.moveTo(version, step);
    } else if (members?.versionStage === "AWSCURRENT" && target) {
      const before = members.removeFromVersionId;
      if (target !== before && target !== this.current) this.moveTo(target, { ...step, before });
      this.current = target;
    } else if (rotated && this.drafts.has(rotated)) this.moveTo(rotated, step);
    else if (members?.forceDeleteWithoutRecovery) this.note({ ...step, kind: "destroyed" });
    else if (eventName === "DeleteSecret" && !this.isDeleted) this.note({ ...step, kind: "deleted" });
    else if (eventName === "RestoreSecret" && this.isDeleted !== false) this.note({ ...step, kind: "restored" });
    if (version) this.written.add(version);
    this.isDeleted = eventName === "DeleteSecret";
  }

  /**
   * Adds a version whose writing is not in the trail.
   * @type {(version: Version, versions: Version[], secret: Secret, next?: AuditRecord) => void}
   */
  addVersion(version, versions, secret, next) {
    const { VersionId: id, CreatedDate: at, VersionStages: labels = [], ConclaveCreatedBy: author } = version;
    const step = { at, who: author && callerName(author) };
    const { versionStage, moveToVersionId, removeFromVersionId } = next?.requestParameters ?? {};
    const isMovedNext = versionStage === "AWSCURRENT" && moveToVersionId === id && removeFromVersionId !== id;
    const isDraft = labels.length > 0 && labels.every((label) => DRAFT_LABELS.includes(label));
    const previous = labelled(versions, "AWSPREVIOUS");
    const isCurrent = labels.includes("AWSCURRENT");
    const isNewerThanPrevious = versions.indexOf(version) > (previous ? versions.indexOf(previous) : -1);
    // A rotation function's session is named after the function.
    const isRotation = author && author.split("/").at(-1) === secret.RotationLambdaARN?.split(":").at(-1);
    // A replica's versions can be older than the replica.
    if (!this.changes.length && at < secret.CreatedDate + 1) this.makeCurrent(id, { ...step, kind: "created" });
    else if (isDraft || isMovedNext) this.drafts.add(id);
    else if (previous && isNewerThanPrevious && !isCurrent && !next) this.note({ ...step, kind: "stored" });
    else {
      const known = isCurrent && isNewerThanPrevious && !next && previous?.VersionId;
      const from = known ? { before: known } : { isBeforeGuessed: true };
      const who = isRotation ? "The cluster" : step.who;
      this.makeCurrent(id, { at, who, ...from, kind: isRotation ? "rotated" : "changed" });
    }
  }

  /**
   * Adds what it takes to arrive at the secret's present state.
   * @type {(secret: Secret, versions: Version[]) => void}
   */
  catchUp(secret, versions) {
    const current = labelled(versions, "AWSCURRENT")?.VersionId;
    // The versions may be newer than `secret`, whose time then says nothing about them.
    if (current && current !== this.current && secret.SecretVersionsToStages?.[current]?.includes("AWSCURRENT")) {
      const before = labelled(versions, "AWSPREVIOUS")?.VersionId;
      this.moveTo(current, { at: secret.DeletedDate ?? secret.LastChangedDate, before, isTimeGuessed: true });
    }
    if (secret.DeletedDate && !this.isDeleted) this.note({ kind: "deleted", at: secret.DeletedDate });
    else if (!secret.DeletedDate && this.isDeleted && secret.LastChangedDate > (this.changes.at(-1)?.at ?? 0) + 1) {
      this.note({ kind: "restored", at: secret.LastChangedDate, isTimeGuessed: true });
    }
  }
}

/**
 * Returns a secret's changes. They, the successful `records` and the `versions` are oldest first. `secret` is undefined
 * if it is gone, or hidden from the caller.
 * @type {(secret: Secret | undefined, versions: Version[], records: AuditRecord[]) => Change[]}
 */
export function changesOf(secret, versions, records) {
  const replay = new Replay();
  for (const record of records) {
    const started = record.eventName === "RotateSecret" && record.responseElements?.versionId;
    const finished = record.additionalEventData.VersionId;
    if (started) replay.rotations.set(started, nameIn(record));
    if (finished && !replay.rotations.has(finished)) replay.rotations.set(finished, nameIn(record));
  }
  const recorded = new Set(records.map(writtenBy));
  const waiting = versions.filter(({ VersionId }) => !recorded.has(VersionId));
  const isCreationRecorded = records.some(({ eventName }) => eventName === "CreateSecret");
  if (secret && !isCreationRecorded && (versions[0]?.CreatedDate ?? Infinity) >= secret.CreatedDate + 1) {
    replay.note({ kind: "created", at: secret.CreatedDate });
  }
  for (const record of [...records, undefined]) {
    const end = record?.at ?? Infinity;
    while (secret && waiting.length && waiting[0].CreatedDate < end && record?.eventName !== "CreateSecret") {
      replay.addVersion(waiting.splice(0, 1)[0], versions, secret, record);
    }
    if (record) replay.addRecord(record);
  }
  if (secret) replay.catchUp(secret, versions);
  return replay.changes;
}
