// Works out the changes of one secret from its audit records and its versions. Either source may be incomplete.

import { parseARN } from "../api/arn.js";
import { callerName, functionOf, UNDO_AUTHOR } from "../ui/callers.js";
import {
  authorOf,
  CALL_SECONDS,
  labelled,
  moveIn,
  RESTORATIONS,
  rotationStarters,
  SLACK_SECONDS,
  setsPrevious,
  writtenBy,
} from "./history-sources.js";

/**
 * @import { AuditRecord, Secret, Version } from "./history-sources.js"
 * @typedef {object} Change
 * @property {"created" | "changed" | "stored" | "tookBack" | "undid" | "rotated" | "deleted" | "destroyed" | "replaced"
 *   | "restored"} kind "stored" is a version of which it is unknown whether it was ever current.
 * @property {number} at Seconds since 1970.
 * @property {string} [who]
 * @property {string} [writer] Who stored the value, if somebody else made it current.
 * @property {string} [before] The version that was current before.
 * @property {string} [after] The version that became current.
 * @property {string} [recordId] The change's audit record, if the trail has it.
 * @property {boolean} [isReplicated] Whether the version came from a primary, whose trail has the change.
 * @property {boolean} [isBeforeGuessed] Whether another version than `before` may have been current.
 * @property {boolean} [isTimeGuessed] Whether the change may be earlier than `at`.
 * @property {boolean} [mayBeRepeat] Whether the call may have changed nothing, which only older records would show.
 * @typedef {Omit<Change, "kind">} Step
 */

const DRAFT_LABELS = ["CONCLAVE_EDIT", "AWSPENDING"];
/** Separates changes of the same time, to keep their order. */
export const TICK_SECONDS = 0.00001;

/** @type {(arn: string | undefined) => string | undefined} */
const functionNameIn = (arn) => parseARN(arn).resource?.match(/^function:([\w-]+)/)?.[1];

/** Follows which version is current, and notes each step that changes something. */
class Replay {
  /** @type {Change[]} */ changes = [];
  /** @type {string | undefined} */ current;
  isCurrentGuessed = true;
  /** @type {boolean | undefined} Undefined until a step shows it. */ isDeleted;
  /** Whether the secret is known to have no value, so that its next version is current whatever its labels. */
  isEmpty = false;
  /** @type {Change | undefined} The latest change that an operator or a recovery made. */ restoration;
  /** @type {Set<string>} */ written = new Set();
  /** @type {Map<string, string | undefined>} The writer's ARN for each version that has not been current. */
  drafts = new Map();

  /**
   * @param {Secret | undefined} secret
   * @param {Version[]} versions
   * @param {AuditRecord[]} records
   * @param {boolean} hasGaps
   */
  constructor(secret, versions, records, hasGaps) {
    this.secret = secret;
    this.versions = versions;
    this.records = records;
    this.hasGaps = hasGaps;
    this.starters = rotationStarters(records);
    this.previous = labelled(versions, "AWSPREVIOUS");
  }

  /** @param {Change} change */
  note(change) {
    const at = Math.max(change.at, (this.changes.at(-1)?.at ?? 0) + TICK_SECONDS);
    this.changes.push({ ...change, at });
  }

  /** @type {(version: string, change: Change) => void} */
  makeCurrent(version, change) {
    const isBeforeGuessed = !this.isEmpty && (this.isCurrentGuessed || this.hasGaps);
    this.note({ before: this.current, isBeforeGuessed, ...change, after: version });
    this.drafts.delete(version);
    [this.current, this.isEmpty, this.isCurrentGuessed] = [version, false, !change.recordId];
  }

  /**
   * Notes that `version` became current. A rotation is credited to its starter only if its function, or the cluster,
   * did all the work. The name of a session proves nothing, so a function with another role keeps its own name.
   * @type {(version: string, step: Step, record?: AuditRecord) => void}
   */
  moveTo(version, step, record) {
    if (!this.drafts.has(version)) return this.makeCurrent(version, { ...step, kind: "tookBack" });
    const [arn, starter] = [this.drafts.get(version), record && this.starters.get(version)];
    const isByWriter = record?.eventName === "RotationSucceeded" || record?.userIdentity.arn === arn;
    const name = functionNameIn(this.secret?.RotationLambdaARN);
    if (starter && isByWriter && functionOf(arn, record?.awsRegion)) {
      return this.makeCurrent(version, { ...step, kind: "rotated", who: starter });
    }
    const kind =
      starter && isByWriter && arn?.includes(":assumed-role/") && arn.endsWith(`/${name}`) ? "rotated" : "changed";
    const writer = arn && callerName(arn);
    this.makeCurrent(version, { ...step, kind, writer: writer === step.who ? undefined : writer });
  }

  /** @param {AuditRecord} record */
  addRecord(record) {
    const { eventName, requestParameters: members } = record;
    const step = { at: record.at, who: authorOf(record), recordId: record.eventID };
    const [version, { from, to }] = [writtenBy(record, this.versions), moveIn(record)];
    const rotated = eventName === "RotationSucceeded" && record.additionalEventData.VersionId;
    // A date of the secret can show that a call had an effect. RestoreSecret moves LastChangedDate even without one.
    const date = to ? this.secret?.LastChangedDate : this.secret?.DeletedDate;
    const hadEffect = eventName !== "RestoreSecret" && Math.abs((date ?? 0) - record.at) < SLACK_SECONDS;
    const deletion = { ...step, mayBeRepeat: this.isDeleted === undefined && !hadEffect };
    if (eventName === "ReplicationReceived") {
      this.isCurrentGuessed = true;
      return;
    }
    if (RESTORATIONS.includes(eventName)) this.addRestoration(eventName, step, version);
    else if (eventName === "CreateSecret" && this.isDeleted === undefined) {
      this.note({ ...step, kind: "created" });
      [this.current, this.isEmpty, this.isCurrentGuessed] = [version, !version, false];
    } else if (version && !this.written.has(version)) {
      const labels = members?.versionStages ?? [];
      this.drafts.set(version, record.userIdentity.arn);
      if (this.isEmpty || !labels.length || labels.includes("AWSCURRENT")) this.moveTo(version, step, record);
    } else if (to) {
      const mayBeRepeat = this.isCurrentGuessed && !hadEffect && !(this.written.has(to) && this.drafts.has(to));
      const move = { ...step, before: from, mayBeRepeat, isBeforeGuessed: mayBeRepeat };
      if (from && to !== from && (to !== this.current || this.isCurrentGuessed)) this.moveTo(to, move, record);
      [this.current, this.isCurrentGuessed] = [to, false];
    } else if (rotated && this.drafts.has(rotated)) this.moveTo(rotated, step, record);
    else if (members?.forceDeleteWithoutRecovery) this.note({ ...step, kind: "destroyed" });
    else if (eventName === "SecretReplaced") this.note({ ...step, kind: "replaced" });
    else if (eventName === "DeleteSecret" && !this.isDeleted) this.note({ ...deletion, kind: "deleted" });
    else if (eventName === "RestoreSecret" && this.isDeleted !== false) this.note({ ...deletion, kind: "restored" });
    if (version) this.written.add(version);
    this.isDeleted = eventName === "DeleteSecret" || eventName === "SecretReplaced";
  }

  /**
   * Adds one write of a restoration. Only an undo's new value is known to become current.
   * @type {(action: string, step: Step, version?: string) => void}
   */
  addRestoration(action, step, version) {
    const author = this.versions.find(({ VersionId }) => VersionId === version)?.ConclaveCreatedBy;
    const last = this.changes.at(-1);
    const isSameRun = last && last === this.restoration && step.at - last.at < CALL_SECONDS;
    if (version && action === "UndoChange" && author === UNDO_AUTHOR && !this.written.has(version)) {
      this.makeCurrent(version, { ...step, kind: "undid" });
    } else {
      const isRevert = action === "UndoChange" && this.isDeleted === false;
      if (!isSameRun) this.note({ ...step, kind: isRevert ? "undid" : "restored" });
      this.isCurrentGuessed = true;
    }
    this.restoration = this.changes.at(-1);
  }

  /**
   * Adds a version whose writing is not in the trail. It counts as a change only if something shows that it was current.
   * @type {(version: Version, secret: Secret, next?: AuditRecord) => void}
   */
  addVersion(version, secret, next) {
    const { VersionId: id, CreatedDate: at, VersionStages: labels = [], ConclaveCreatedBy: author } = version;
    const step = { at, who: author && callerName(author), isReplicated: next?.eventName === "ReplicationReceived" };
    // A replica's versions can be older than the replica.
    if (!this.changes.length && at < secret.CreatedDate + 1) {
      this.makeCurrent(id, { ...step, kind: "created", isBeforeGuessed: false });
      this.isCurrentGuessed = false;
      return;
    }
    this.isCurrentGuessed = true;
    const wasCurrent =
      this.records.some((record) => moveIn(record).from === id) ||
      labels.includes("AWSCURRENT") ||
      version === this.previous;
    const isDraft = this.starters.has(id) || (labels.length > 0 && labels.every((each) => DRAFT_LABELS.includes(each)));
    const isMovedNext = next && moveIn(next).to === id && moveIn(next).from !== id;
    const isOld = this.previous && this.versions.indexOf(version) < this.versions.indexOf(this.previous);
    const [{ region }, name] = [parseARN(secret.RotationLambdaARN), functionNameIn(secret.RotationLambdaARN)];
    if (isMovedNext || (isDraft && !wasCurrent)) this.drafts.set(id, author);
    else if (!wasCurrent && isOld && !labels.length) this.makeCurrent(id, { ...step, kind: "stored" });
    else if (!wasCurrent) this.note({ ...step, kind: "stored" });
    else if (name && functionOf(author, region) === name) {
      this.makeCurrent(id, { ...step, kind: "rotated", who: "The cluster" });
    } else this.makeCurrent(id, { ...step, kind: author === UNDO_AUTHOR ? "undid" : "changed" });
  }

  /**
   * Adds what it takes to arrive at the secret's present state.
   * @param {Secret} secret
   */
  catchUp(secret) {
    const current = labelled(this.versions, "AWSCURRENT")?.VersionId;
    const isRestored = this.restoration && this.restoration === this.changes.at(-1);
    // The versions may be newer than `secret`, whose time then says nothing about them.
    if (current && secret.SecretVersionsToStages?.[current]?.includes("AWSCURRENT")) {
      const step = { at: secret.DeletedDate ?? secret.LastChangedDate, isTimeGuessed: true, isBeforeGuessed: true };
      if (current !== this.current && !isRestored) this.moveTo(current, step);
      this.takeBeforeFromLabel(secret, current);
    }
    if (secret.DeletedDate && !this.isDeleted) this.note({ kind: "deleted", at: secret.DeletedDate });
    else if (!secret.DeletedDate && this.isDeleted && secret.LastChangedDate > (this.changes.at(-1)?.at ?? 0) + 1) {
      this.note({ kind: "restored", at: secret.LastChangedDate, isTimeGuessed: true });
    }
  }

  /**
   * Settles the `before` of the latest change with AWSPREVIOUS. That is certain unless the label may have moved since.
   * @type {(secret: Secret, current: string) => void}
   */
  takeBeforeFromLabel(secret, current) {
    const change = this.changes.findLast(({ after }) => after);
    if (!this.previous || change?.after !== current || !change.isBeforeGuessed || change.mayBeRepeat) return;
    if (this.records.some((record) => record.at > change.at && setsPrevious(record))) return;
    const isUntouched = secret.LastChangedDate < change.at + SLACK_SECONDS;
    const isCertain =
      isUntouched || this.versions.length === 2 || (change.recordId && !this.hasGaps && !this.isCurrentGuessed);
    Object.assign(change, { before: this.previous.VersionId, isBeforeGuessed: !isCertain });
  }
}

/**
 * Returns a secret's changes. They, the successful `records` and the `versions` are oldest first. The records may start
 * at any point; `hasGaps` says that later ones may be missing too. `secret` is undefined if it is gone, or hidden from
 * the caller.
 * @type {(secret: Secret | undefined, versions: Version[], records: AuditRecord[], hasGaps: boolean) => Change[]}
 */
export function changesOf(secret, versions, records, hasGaps) {
  const replay = new Replay(secret, versions, records, hasGaps);
  const recorded = new Set(records.map((record) => writtenBy(record, versions)));
  const waiting = versions.filter(({ VersionId }) => !recorded.has(VersionId));
  const createdAt = secret?.CreatedDate ?? 0;
  const isCreationRecorded = records.some(
    ({ eventName, at }) => ["CreateSecret", ...RESTORATIONS].includes(eventName) && at < createdAt + CALL_SECONDS,
  );
  if (secret && !isCreationRecorded && (versions[0]?.CreatedDate ?? Infinity) >= createdAt + 1) {
    replay.note({ kind: "created", at: createdAt });
  }
  for (const record of [...records, undefined]) {
    const end = record?.eventName === "CreateSecret" ? createdAt : (record?.at ?? Infinity);
    while (secret && waiting.length && waiting[0].CreatedDate < end) {
      replay.addVersion(waiting.splice(0, 1)[0], secret, record);
    }
    if (record) replay.addRecord(record);
  }
  if (secret) replay.catchUp(secret);
  return replay.changes;
}
