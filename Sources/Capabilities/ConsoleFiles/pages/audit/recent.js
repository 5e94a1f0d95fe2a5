// Lists the most recent changes in the account.

import { h } from "../ui/dom.js";
import { ago } from "../ui/layout.js";
import { caller, gapsNotice, lookUp, subject } from "./records.js";

const PAGES_MAX = 4;
/** Events to hide: the audit trail classifies them as writes, but they change no user data. */
const ROUTINE = /^(sts|signin)\.|ConsoleSession$|:Invoke|Invocations?$|:Replication(Sent|Received)$|:(Test)?RotationStarted$/;

function item(record) {
  const [what, action] = [subject(record), record.eventName];
  return h("li", h("div", what ?? action, h("small", what && `${action} · `, caller(record))), h("small", ago(record.eventTime)));
}

/** Renders up to `limit` changes. Returns undefined if the newest records contain none. */
export async function recentChanges(limit) {
  const [changes, gaps] = [[], []];
  let NextToken;
  for (let pages = 0; pages < PAGES_MAX && changes.length < limit; pages++) {
    const page = await lookUp("ReadOnly", "false", { NextToken });
    changes.push(...page.records.filter((record) => record.outcome === "ok" && !ROUTINE.test(`${record.eventSource}:${record.eventName}`)));
    gaps.push(...page.gaps);
    NextToken = page.next;
    if (!NextToken) break;
  }
  if (!changes.length) return undefined;
  return [gapsNotice(gaps), h("ul.entries", changes.slice(0, limit).map(item))];
}
