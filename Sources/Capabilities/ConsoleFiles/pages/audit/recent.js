// Lists the most recent changes in the account.

import { h } from "../ui/dom.js";
import { ago } from "../ui/layout.js";
import { factsOf } from "./phrases/facts.js";
import { gapsNotice, lookUp } from "./records.js";
import { foldRotations, isRotationEvent } from "./rotations.js";
import { sentence } from "./sentences.js";

const PAGES_MAX = 4;
const SPARE_LINES = 2;
const DRAFT_LABEL = "CONCLAVE_EDIT";
/** Events to hide: the audit trail classifies them as writes, but they change no user data. */
const ROUTINE = /^(sts|signin)\.|ConsoleSession$|:Invoke|Invocations?$|:Replication(Sent|Received)$/;

const isValueWrite = ({ eventName }) => ["CreateSecret", "PutSecretValue", "UpdateSecret"].includes(eventName);

/** Whether a record only moves a label as a step of a conditional write, whose PutSecretValue is listed. */
function isEditStep({ eventName, requestParameters }, draftVersions) {
  if (eventName !== "UpdateSecretVersionStage") return false;
  const { versionStage, moveToVersionId, removeFromVersionId } = requestParameters ?? {};
  // Records come newest first, so the removal of the draft label precedes the move that made the draft current.
  if (versionStage === DRAFT_LABEL) return Boolean(draftVersions.add(removeFromVersionId));
  return moveToVersionId === removeFromVersionId || draftVersions.delete(moveToVersionId);
}

/** Presents the draft of a conditional write as the change of the value, if the draft became current. */
function asChange(record, currentVersions) {
  const isPublished = String(record.requestParameters?.versionStages) === DRAFT_LABEL && currentVersions.has(record.responseElements?.versionId);
  return isPublished ? { ...record, requestParameters: { ...record.requestParameters, versionStages: undefined } } : record;
}

/** Marks a record that makes a version current again. One record cannot tell that from a draft that becomes current. */
function withTakeBack(record, trail) {
  const { changesCurrent, moveToVersionId: version } = factsOf(record);
  if (!changesCurrent) return record;
  const showsAsCurrent = (older) => {
    const facts = factsOf(older);
    if (older.outcome !== "ok" || older.resources[0]?.ARN !== record.resources[0]?.ARN) return false;
    return facts.changesCurrent ? [facts.moveToVersionId, facts.removeFromVersionId].includes(version) : isValueWrite(older) && !facts.isDraft && facts.wroteVersion === version;
  };
  return { ...record, takesBack: trail.slice(trail.indexOf(record) + 1).some(showsAsCurrent) };
}

const item = (record) => h("li", sentence(record), h("small", ago(record.eventTime)));

/** Renders up to `limit` changes. If the newest records contain none, renders `fallback()` instead. */
export async function recentChanges(limit, fallback) {
  const [trail, records, gaps, draftVersions, currentVersions] = [[], [], [], new Set(), new Set()];
  const isChange = (record) => (record.outcome === "ok" || isRotationEvent(record)) && !ROUTINE.test(`${record.eventSource}:${record.eventName}`) && !factsOf(record).isUnchanged && !isEditStep(record, draftVersions);
  let [changes, NextToken] = [[], undefined];
  // The oldest lines may belong to a rotation that continues on the next page, so this loads a few more than it shows.
  for (let pages = 0; pages < PAGES_MAX && changes.length < limit + SPARE_LINES; pages++) {
    const page = await lookUp("ReadOnly", "false", { NextToken, IncludeRegionGaps: true });
    trail.push(...page.records);
    records.push(...page.records.filter(isChange));
    for (const { outcome, requestParameters: members } of page.records) {
      if (outcome === "ok" && members?.versionStage === "AWSCURRENT" && members.moveToVersionId) currentVersions.add(members.moveToVersionId);
    }
    changes = foldRotations(records).map((record) => asChange(withTakeBack(record, trail), currentVersions));
    gaps.push(...page.gaps);
    NextToken = page.next;
    if (!NextToken) break;
  }
  return [gapsNotice(gaps), changes.length ? h("ul.entries", changes.slice(0, limit).map(item)) : fallback()];
}
