// Lists the matching audit records, newest first.

import { button, copyable, tell } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { count, facts, link, quiet, rowActions, table, time } from "../ui/layout.js";
import { explainButton } from "./explain.js";
import { caller, inWords, isOwn, isRefusal, outcomeBadge, roleOf, subject } from "./records.js";

const PAGE_SIZE = 25;
/**
 * Maximum calls per load; the user then clicks for more. A page may have few or no matches if the node ran out of time.
 */
const CALLS_MAX = 3;

function who(record) {
  const { accountId, type } = record.userIdentity;
  const account = accountId && type !== "AWSAccount" && !isOwn(accountId) && `account ${accountId}`;
  const more = [roleOf(record) && `as ${roleOf(record)}`, account, record.eventType === "AwsApiCall" && record.sourceIPAddress].filter(Boolean);
  const request = record.additionalEventData.accessRequest;
  return [caller(record), more.length > 0 && h("small", more.join(" · ")), request && h("small", "Request ", link(request, "requests", request))];
}

function showRecord(record) {
  const { secrets, outcome, ...event } = record;
  tell(
    record.eventName,
    facts({ Time: time(record.eventTime), Caller: who(record), Outcome: outcomeBadge(record), Resource: subject(record) }),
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
 * nothing matches.
 */
export async function matchesView(search, { hasResource, hints, report }) {
  const element = h(".stack.audit-records");
  const [records, gaps] = [[], []];
  let [hidden, next] = [0, undefined];
  const columns = {
    Time: (record) => time(record.eventTime),
    Caller: who,
    Action: (record) => inWords(record.eventName),
    ...(hasResource && { Resource: subject }),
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
