// Lists the most recent changes in the account.

import { h } from "../ui/dom.js";
import { ago } from "../ui/layout.js";
import { gapsNotice, lookUp } from "./records.js";
import { foldRotations, isRotationEvent } from "./rotations.js";
import { sentence } from "./sentences.js";

const PAGES_MAX = 4;
const SPARE_LINES = 2;
/** Events to hide: the audit trail classifies them as writes, but they change no user data. */
const ROUTINE = /^(sts|signin)\.|ConsoleSession$|:Invoke|Invocations?$|:Replication(Sent|Received)$/;

/** Whether a record only moves a label as a step of a conditional write, whose PutSecretValue is listed. */
function isEditStep({ eventName, requestParameters }, draftVersions) {
  if (eventName !== "UpdateSecretVersionStage") return false;
  const { versionStage, moveToVersionId, removeFromVersionId } = requestParameters ?? {};
  // Records come newest first, so the removal of the draft label precedes the move that made the draft current.
  if (versionStage === "CONCLAVE_EDIT") return Boolean(draftVersions.add(removeFromVersionId));
  return moveToVersionId === removeFromVersionId || draftVersions.delete(moveToVersionId);
}

const item = (record) => h("li", sentence(record), h("small", ago(record.eventTime)));

/** Renders up to `limit` changes. If the newest records contain none, renders `fallback()` instead. */
export async function recentChanges(limit, fallback) {
  const [records, gaps, draftVersions] = [[], [], new Set()];
  const isChange = (record) => (record.outcome === "ok" || isRotationEvent(record)) && !ROUTINE.test(`${record.eventSource}:${record.eventName}`) && !isEditStep(record, draftVersions);
  let [changes, NextToken] = [[], undefined];
  // The oldest lines may belong to a rotation that continues on the next page, so this loads a few more than it shows.
  for (let pages = 0; pages < PAGES_MAX && changes.length < limit + SPARE_LINES; pages++) {
    const page = await lookUp("ReadOnly", "false", { NextToken, IncludeRegionGaps: true });
    records.push(...page.records.filter(isChange));
    changes = foldRotations(records);
    gaps.push(...page.gaps);
    NextToken = page.next;
    if (!NextToken) break;
  }
  return [gapsNotice(gaps), changes.length ? h("ul.entries", changes.slice(0, limit).map(item)) : fallback()];
}
