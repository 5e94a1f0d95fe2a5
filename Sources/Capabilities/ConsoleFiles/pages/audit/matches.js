// Lists the matching audit records, newest first.

import { button, copyable, tell } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { count, facts, link, quiet, rowActions, table, time } from "../ui/layout.js";
import { explainButton } from "./explain.js";
import { caller, callerWithRole, isOwn, isRefusal, outcomeBadge, subject } from "./records.js";
import { sentence } from "./sentences.js";

const PAGE_SIZE = 25;
/**
 * Maximum calls per load; the user then clicks for more. A page may have few or no matches if the node ran out of time.
 */
const CALLS_MAX = 3;

/** Renders where a call came from, and the access request that it belongs to. */
function origin(record) {
  const { accountId, type } = record.userIdentity;
  const account = accountId && type !== "AWSAccount" && !isOwn(accountId) && `in account ${accountId}`;
  const address = record.eventType === "AwsApiCall" && record.sourceIPAddress && `from ${record.sourceIPAddress}`;
  const request = record.additionalEventData.accessRequest;
  const parts = [account, address, request && ["request ", link(request, "requests", request)]].filter(Boolean);
  return parts.length > 0 && h("small", parts.map((part, index) => [index > 0 && " · ", part]));
}

function showRecord(record) {
  const { secrets, outcome, ...event } = record;
  tell(
    record.eventName,
    facts({ Time: time(record.eventTime), Caller: [callerWithRole(record), origin(record)], Outcome: outcomeBadge(record), Resource: subject(record) }),
    record.errorMessage && h("p", record.errorMessage),
    copyable(JSON.stringify(event, undefined, 2), "the record"),
  );
}

function actions(record) {
  const of = `${record.eventName} by ${caller(record)}`;
  return rowActions(isRefusal(record) && explainButton(record, of), button("Details", () => showRecord(record), { of }));
}

/**
 * Renders the table of matches. `report` receives `{ hidden, gaps, isWhole }` after each load. `hints` are shown if
 * nothing matches. `arn` is the secret or parameter that all matches are about, if any.
 */
export async function matchesView(search, { arn, hints, report }) {
  const element = h(".stack.audit-records");
  const [records, gaps] = [[], []];
  let [hidden, next] = [0, undefined];
  const columns = {
    Time: (record) => time(record.eventTime),
    Event: (record) => [sentence(record, arn), origin(record)],
    Outcome: outcomeBadge,
    Actions: actions,
  };

  async function load() {
    const wanted = records.length + PAGE_SIZE;
    for (let calls = 0; calls < CALLS_MAX && records.length < wanted; calls++) {
      const page = await search(PAGE_SIZE, next);
      records.push(...page.records);
      gaps.push(...page.gaps);
      [hidden, next] = [hidden + page.hidden, page.next];
      if (!next) break;
    }
    report({ hidden, gaps, isWhole: !next });
    const none = next ? "No match so far. Older records are not searched yet." : ["No record matches.", ...hints].join(" ");
    const shown = records.length > 0 && quiet(`Showing the newest ${count(records.length, "record")}.`);
    fill(element, table(records, columns, none), next && h(".row", button("Show older records", load), shown));
  }

  await load();
  return element;
}
