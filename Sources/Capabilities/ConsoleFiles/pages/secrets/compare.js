// Compares two folders side by side. The page shows secret names and JSON keys, but never values.

import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { asFolder } from "../ui/folders.js";
import { checkbox, checkField, field, form, input, submitButton, suggestions } from "../ui/forms.js";
import { address, asked, badge, card, count, heading, inPages, keepInAddress, link, quiet, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { guarded } from "../ui/rights.js";
import { inTurns } from "../ui/turns.js";
import { isInBoth, lacking, pairUp, readMembers, takeMembers, verdict } from "./differences.js";

const PAGE_SIZE = 100;
const RANKS = { different: 0, unknown: 1, unread: 2, same: 3 };

/** The rows of the last comparison, cached so that Back does not have to read the values again. */
let lastRows = [];
session.addEventListener("end", () => (lastRows = []));

export async function comparePage() {
  const box = (value, placeholder) => input({ value, placeholder, required: true, maxlength: 511 });
  const boxes = [box(asked().left, "staging/"), box(asked().right, "prod/")];
  const known = conclave("SearchSecrets", { Folders: true }).then(({ Folders }) => Folders.map((folder) => folder.Name));
  const result = h(".stack");

  async function compare() {
    const folders = boxes.map((box) => (box.value = asFolder(box.value.trim())));
    fill(result, await attempt(() => comparison(folders)));
  }

  function submit() {
    const [left, right] = boxes.map((box) => asFolder(box.value.trim()));
    keepInAddress({ left, right });
    lastRows = [];
    return compare();
  }

  const fields = h(".columns", field("First folder", boxes[0]), field("Second folder", boxes[1]), boxes.map((box) => suggestions(box, known)));
  if (boxes.every((box) => box.value)) await compare();
  return [
    heading("Compare folders", { above: link("All secrets", "secrets"), below: "Which secrets and members one folder lacks. No value is shown." }),
    h(".card", { role: "search" }, form(fields, submitButton("Compare"), submit)),
    result,
  ];
}

async function comparison(folders) {
  if (folders.includes("") || folders[0] === folders[1]) throw new Error("Enter two different folders.");
  const rows = await pairUp(folders);
  takeMembers(rows, lastRows);
  lastRows = rows;
  if (!rows.length) return card("Result", [], quiet("Neither folder has a secret that you may describe. Folder names are case-sensitive."));
  const shared = rows.filter(isInBoth);
  const [totals, list, progress] = [h(".row", { role: "status" }), h(".compared"), h("small")];
  const onlyDifferences = checkbox({ onchange: draw });

  async function draw() {
    const isShown = (row) => !onlyDifferences.checked || RANKS[verdict(row)] <= RANKS.unknown;
    const shown = rows.filter(isShown).sort((one, other) => RANKS[verdict(one)] - RANKS[verdict(other)]);
    const sides = Object.fromEntries(folders.map((folder, index) => [`In ${folder}`, (row) => cell(row, index, folder)]));
    const columns = { Secret: (row) => h("strong", row.name || "(the folder's own name)"), ...sides };
    const isUnread = rows.some((row) => verdict(row) === "unread");
    const whenEmpty = isUnread ? "No secret is missing. The members are not compared yet." : "No differences were found.";
    fill(totals, summary(rows, folders));
    fill(list, await inPages(shown, PAGE_SIZE, (some) => table(some, columns, whenEmpty)));
  }

  async function readAll() {
    let done = 0;
    const read = (side) => readMembers(side).then(() => fill(progress, `Read ${++done} of ${2 * shared.length}…`));
    await inTurns(shared.flatMap((row) => row.sides), read, () => list.isConnected);
    fill(progress);
    await draw();
  }

  await draw();
  const arns = shared.flatMap((row) => row.sides.map((side) => side.secret.ARN));
  const members = shared.length > 0 && h(
    ".row",
    button("Compare members", readAll, { tone: "primary", needs: ["secretsmanager:GetSecretValue", arns] }),
    h("small", `Your browser reads ${count(2 * shared.length, "value")} and keeps only the members' names. The audit trail records each read.`),
    progress,
  );
  const limit = h("small", "If a policy hides single secrets from you, for example by their tags, they can look missing.");
  return card("Result", checkField("Only differences", onlyDifferences), totals, members, list, limit);
}

function summary(rows, folders) {
  const total = (test, text, tone) => {
    const number = rows.filter(test).length;
    return number > 0 && badge(`${number.toLocaleString("en")} ${text}`, tone);
  };
  return [
    folders.map((folder, index) => total((row) => ["missing", "deleted"].includes(row.sides[index].state), `missing in ${folder}`, "bad")),
    total((row) => isInBoth(row) && verdict(row) === "different", "with different members", "warn"),
    total((row) => verdict(row) === "unknown", "could not be compared", "warn"),
    total((row) => verdict(row) === "unread", "in both, members not compared yet"),
    total((row) => verdict(row) === "same" && row.sides[0].members, "with the same members", "good"),
    total((row) => verdict(row) === "same" && !row.sides[0].members, "in both, without members"),
  ];
}

function cell(row, index, folder) {
  const { state, members, error } = row.sides[index];
  const name = folder + row.name;
  const action = (text, ...parts) => h("a", { href: address(...parts), "aria-label": `${text} ${name}` }, text);
  const line = (...content) => h(".row", content, action("Open", "secrets", name));
  if (state === "hidden") return [badge("Unknown", "warn"), h("small", "You may not describe a secret of this name.")];
  if (state === "missing") return h(".row", badge("Missing", "bad"), guarded(action("Create", "new", { name }), ["secretsmanager:CreateSecret"]));
  if (state === "deleted") return line(badge("Scheduled for deletion", "bad"));
  if (error) return [line(badge("Could not be read", "warn")), h("small", whyUnread(error))];
  if (members === undefined) return line("Present");
  if (members === null) return line(badge("No key/value pairs", row.sides[1 - index].members ? "warn" : ""));
  const missing = lacking(row, index);
  if (!missing.length) return line(count(members.length, "member"));
  return [line(badge(`Lacks ${count(missing.length, "member")}`, "warn")), h(".row", missing.map((member) => h("span.tag-chip", member)))];
}

function whyUnread({ code, message }) {
  if (code === "AccessDenied" && !message.startsWith("Access to KMS")) return "You need secretsmanager:GetSecretValue.";
  return code === "ResourceNotFound" ? "It has no current value." : message || "The node did not answer.";
}
