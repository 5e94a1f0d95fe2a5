// Exports search results as a CSV file (RFC 4180).

import { now } from "../api/node.js";
import { button, tell } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { count, quiet } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { caller, gapsNotice, roleOf } from "./records.js";
import { timeText } from "./search.js";

const RECORDS_MAX = 10_000;
const PAGE_SIZE = 1_000;
const LIMIT = count(RECORDS_MAX, "record");

const COLUMNS = {
  time: (record) => record.eventTime,
  caller,
  role: roleOf,
  source_identity: (record) => record.userIdentity.sessionContext?.sourceIdentity,
  caller_arn: (record) => record.userIdentity.arn,
  account: (record) => record.userIdentity.accountId,
  access_key_id: (record) => record.userIdentity.accessKeyId,
  source_ip: (record) => record.sourceIPAddress,
  service: (record) => record.eventSource.split(".")[0],
  action: (record) => record.eventName,
  secrets: (record) => record.secrets.join(" "),
  resources: (record) => record.resources.map(({ ARN }) => ARN).join(" "),
  outcome: (record) => record.outcome,
  error_message: (record) => record.errorMessage,
  details: ({ additionalEventData: details }) => (Object.keys(details).length ? JSON.stringify(details) : ""),
  user_agent: (record) => record.userAgent,
  request_id: (record) => record.requestID,
  event_id: (record) => record.eventID,
};

/**
 * Quotes a CSV cell and prevents formula injection by putting an apostrophe before anything that could start a formula.
 * That includes text after a comma or semicolon, since a spreadsheet that expects another separator ignores the quotes
 * and splits the cell. Tabs and line breaks become spaces.
 */
function cell(text = "") {
  const line = text.replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, " ");
  return `"${line.replace(/(^|[,;])(?=[\s"\p{Cf}]*[-=+@－＝＋＠])/gu, "$1'").replaceAll('"', '""')}"`;
}

const line = (texts) => `${texts.map((text) => cell(text)).join(",")}\r\n`;

function download(lines, name) {
  // Excel recognizes UTF-8 only with a byte order mark.
  const href = URL.createObjectURL(new Blob(["\ufeff", line(Object.keys(COLUMNS)), ...lines], { type: "text/csv;charset=utf-8" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Fetches the records to export. Stops early if `status` is removed from the page. */
async function collect(search, status) {
  const [lines, gaps] = [[], []];
  let [hidden, next, oldest] = [0, undefined, undefined];
  do {
    fill(status, quiet(`Reading the audit trail: ${count(lines.length, "record")} so far.`));
    const page = await search(PAGE_SIZE, next);
    for (const record of page.records) {
      if (lines.push(line(Object.values(COLUMNS).map((column) => column(record)))) <= RECORDS_MAX) oldest = record.eventTime;
    }
    gaps.push(...page.gaps);
    [hidden, next] = [hidden + page.hidden, page.next];
  } while (next && lines.length <= RECORDS_MAX && status.isConnected);

  const isCut = lines.splice(RECORDS_MAX).length > 0;
  // The file is passed on without this dialog, and may be renamed.
  const notes = gaps.length ? [...new Set(gaps), "This report may be incomplete."] : [];
  const noteLines = notes.map((text) => line(Object.keys(COLUMNS).map((_, index) => (index ? "" : text))));
  const name = `audit-${timeText(now()).replaceAll(":", "")}${isCut ? `-newest-${RECORDS_MAX}` : ""}${gaps.length ? "-incomplete" : ""}.csv`;
  const command = h("code", "conclave audit export");
  const advice = h("p", `The file has only the newest, back to ${oldest}. Narrow the search, or run `, command, ", which has no limit.");
  const size = h("p", `The file has ${count(lines.length, "record")}`, gaps.length ? "." : ": every match, newest first.");
  return [
    isCut ? notice("warn", `More than ${LIMIT} match.`, advice) : size,
    hidden > 0 && h("p", `It leaves out ${count(hidden, "look-up")} by the console, as the page does.`),
    gapsNotice(gaps),
    button(isCut ? `Download the newest ${LIMIT}` : "Download", () => download([...lines, ...noteLines], name), { tone: "primary" }),
  ];
}

export function exportRecords(search) {
  const status = h(".stack", { role: "status" });
  const about = `A file holds up to ${LIMIT}, with times in UTC. An apostrophe precedes any text that a spreadsheet could run as a formula.`;
  tell("Export CSV", quiet(about), status);
  attempt(() => collect(search, status)).then((content) => fill(status, content));
}
