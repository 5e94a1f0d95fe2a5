// Reduces the audit records of a rotation, and those that set up its function, to one record each.

/**
 * @typedef {object} AuditRecord
 * @property {string} eventID
 * @property {string} eventName
 * @property {string} eventTime
 * @property {{ arn?: string }} userIdentity
 * @property {{ ARN: string }[]} resources
 * @property {Record<string, string> | null} requestParameters
 * @property {{ versionId?: string } | null} responseElements
 * @property {{ VersionId?: string }} additionalEventData
 */

const ROTATION_EVENT = /^(Test)?Rotation(Started|Succeeded|Failed|Abandoned)$/;
/** A function runs in a role. The calls of users and of people are never taken for its steps. */
const PROGRAM_SESSION = /:assumed-role\/(?!conclave-people\/)/;
const ROLE_SETUP = ["CreateRole", "UpdateAssumeRolePolicy", "PutRolePolicy"];
const SETUP_MILLISECONDS = 60_000;

/** @param {AuditRecord} record */
export const isRotationEvent = ({ eventName }) => ROTATION_EVENT.test(eventName);

/**
 * Names the secret and the version that a record is about. All records of one rotation have the same.
 * @param {AuditRecord} record
 */
function versionOf({ resources, requestParameters: members, responseElements, additionalEventData }) {
  const moved = members?.moveToVersionId ?? members?.removeFromVersionId;
  return `${resources[0]?.ARN} ${additionalEventData.VersionId ?? moved ?? responseElements?.versionId}`;
}

/**
 * Returns what to show of the records of one version: the rotation's latest event in the name of whoever started it,
 * and any call that the rotation's function did not make.
 * @param {AuditRecord[]} records
 */
function foldVersion(records) {
  const events = records.filter(isRotationEvent);
  if (!events.length) return records;
  const draft = records.find(
    ({ eventName, requestParameters, userIdentity }) =>
      eventName === "PutSecretValue" &&
      String(requestParameters?.versionStages) === "AWSPENDING" &&
      PROGRAM_SESSION.test(userIdentity.arn ?? ""),
  );
  const calls = records.filter(
    (record) => !isRotationEvent(record) && !(draft && record.userIdentity.arn === draft.userIdentity.arn),
  );
  // A test changes no value, so it gets no line.
  const latest = events.find(({ eventName }) => !eventName.startsWith("Test"));
  if (!latest) return calls;
  const start = calls.find(({ eventName }) => eventName === "RotateSecret");
  return [{ ...latest, userIdentity: (start ?? latest).userIdentity }, ...calls.filter((call) => call !== start)];
}

/**
 * Whether `record` is a step of `creation`, a CreateFunction: it prepares the function's own role, or lets rotations
 * invoke the function.
 * @param {AuditRecord} record
 * @param {AuditRecord} creation
 */
function isSetupStep({ eventName, eventTime, userIdentity, requestParameters: members }, creation) {
  const { functionName, role } = creation.requestParameters ?? {};
  const delay = Date.parse(eventTime) - Date.parse(creation.eventTime);
  if (userIdentity.arn !== creation.userIdentity.arn || Math.abs(delay) > SETUP_MILLISECONDS) return false;
  if (eventName === "AddPermission") {
    return members?.functionName === functionName && members?.principal === "secretsmanager.amazonaws.com";
  }
  return ROLE_SETUP.includes(eventName) && delay <= 0 && role?.endsWith(`/conclave-functions/${members?.roleName}`);
}

/**
 * Takes and returns records in the order of the audit trail, newest first.
 * @param {AuditRecord[]} records
 */
export function foldRotations(records) {
  const creations = records.filter(({ eventName }) => eventName === "CreateFunction");
  /** @type {Map<string, AuditRecord[]>} */
  const versions = new Map();
  for (const record of records) versions.set(versionOf(record), [...(versions.get(versionOf(record)) ?? []), record]);
  const shown = new Map([...versions.values()].flatMap(foldVersion).map((record) => [record.eventID, record]));
  return records
    .flatMap(({ eventID }) => shown.get(eventID) ?? [])
    .filter((record) => !creations.some((creation) => isSetupStep(record, creation)));
}
