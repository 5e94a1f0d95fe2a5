// Lists the most recent changes in the account.

import { h } from "../ui/dom.js";
import { ago } from "../ui/layout.js";
import { gapsNotice, lookUp } from "./records.js";
import { sentence } from "./sentences.js";

const PAGES_MAX = 4;
/** Events to hide: the audit trail classifies them as writes, but they change no user data. */
const ROUTINE = /^(sts|signin)\.|ConsoleSession$|:Invoke|Invocations?$|:Replication(Sent|Received)$|:(Test)?RotationStarted$/;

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
  const [changes, gaps, draftVersions] = [[], [], new Set()];
  const isShown = (record) => record.outcome === "ok" && !ROUTINE.test(`${record.eventSource}:${record.eventName}`) && !isEditStep(record, draftVersions);
  let NextToken;
  for (let pages = 0; pages < PAGES_MAX && changes.length < limit; pages++) {
    const page = await lookUp("ReadOnly", "false", { NextToken });
    changes.push(...page.records.filter(isShown));
    gaps.push(...page.gaps);
    NextToken = page.next;
    if (!NextToken) break;
  }
  return [gapsNotice(gaps), changes.length ? h("ul.entries", changes.slice(0, limit).map(item)) : fallback()];
}
