// Lists the most recent changes in the account.

import { h } from "../ui/dom.js";
import { ago } from "../ui/layout.js";
import { gapsNotice, lookUp } from "./records.js";
import { foldRotations, isRotationEvent } from "./rotations.js";
import { sentence } from "./sentences.js";

const PAGES_MAX = 4;
const SPARE_LINES = 2;
const DRAFT_LABEL = "CONCLAVE_EDIT";
/** Events to hide: the audit trail classifies them as writes, but they change no user data. */
const ROUTINE = /^(sts|signin)\.|ConsoleSession$|:Invoke|Invocations?$|:Replication(Sent|Received)$/;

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

const item = (record) => h("li", sentence(record), h("small", ago(record.eventTime)));

/** Renders up to `limit` changes. If the newest records contain none, renders `fallback()` instead. */
export async function recentChanges(limit, fallback) {
  const [records, gaps, draftVersions, currentVersions] = [[], [], new Set(), new Set()];
  const isChange = (record) => (record.outcome === "ok" || isRotationEvent(record)) && !ROUTINE.test(`${record.eventSource}:${record.eventName}`) && !isEditStep(record, draftVersions);
  let [changes, NextToken] = [[], undefined];
  // The oldest lines may belong to a rotation that continues on the next page, so this loads a few more than it shows.
  for (let pages = 0; pages < PAGES_MAX && changes.length < limit + SPARE_LINES; pages++) {
    const page = await lookUp("ReadOnly", "false", { NextToken, IncludeRegionGaps: true });
    records.push(...page.records.filter(isChange));
    for (const { outcome, requestParameters: members } of page.records) {
      if (outcome === "ok" && members?.versionStage === "AWSCURRENT" && members.moveToVersionId) currentVersions.add(members.moveToVersionId);
    }
    changes = foldRotations(records).map((record) => asChange(record, currentVersions));
    gaps.push(...page.gaps);
    NextToken = page.next;
    if (!NextToken) break;
  }
  return [gapsNotice(gaps), changes.length ? h("ul.entries", changes.slice(0, limit).map(item)) : fallback()];
}
