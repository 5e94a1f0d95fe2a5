// Requests access under a grant that needs approval.

import { ADMIN_WARNING, approvalText, asPattern, DAY, durationSelect, HOUR, RIGHTS } from "../access/terms.js";
import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { ask, button } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { field, input, select } from "../ui/forms.js";
import { address, link, quiet } from "../ui/layout.js";
import { matchesPattern } from "./patterns.js";

const DURATIONS = [HOUR / 4, HOUR / 2, HOUR, 2 * HOUR, 4 * HOUR, 8 * HOUR, DAY, 7 * DAY];

/** Returns the caller's grants on request, narrowest first. With `Name`, only those that cover that name. */
export const requestableGrants = async (Name) => (session.isPerson ? (await conclave("ListRequestableAccess", { Name })).Grants : []);

/** Lists what the grants allow to request. A grant to write also allows a request to read. */
function choicesOf(grants, hasName) {
  const rightsOf = ({ Right }) => (Right === "admin" && !hasName ? ["admin"] : Right === "read" ? ["read"] : ["read", "write"]);
  const longestFirst = grants.toSorted((one, other) => other.MaxDurationSeconds - one.MaxDurationSeconds);
  const choices = longestFirst.flatMap((grant) => rightsOf(grant).map((Right) => ({ ...grant, Right })));
  return [...Map.groupBy(choices, ({ Right, Approvers }) => `${Right} ${Approvers}`).values()].map(([longest]) => longest);
}

/** Opens the request dialog. `name` is the secret, parameter or pattern to prefill, and `right` the right to choose. */
export function askForAccess(grants, name, right = "read") {
  const choices = choicesOf(grants, Boolean(name));
  const hasSeveralTeams = new Set(choices.map(({ Approvers }) => Approvers)).size > 1;
  const labels = choices.map(({ Right, Approvers }) => RIGHTS[Right] + (hasSeveralTeams ? `, approved by ${Approvers}` : ""));
  const access = select({ ...labels }, { value: Math.max(0, choices.findIndex(({ Right }) => Right === right)), onchange: draw });
  const [pattern, reason] = [input({ required: true, value: name }), input({ required: true, maxlength: 500, autofocus: true })];
  const [durationPlace, about] = [h("div"), h("div")];
  let duration, created;

  function draw() {
    const { MaxDurationSeconds: longest, RotateAfter, Right } = choices[access.value];
    duration = durationSelect([...DURATIONS.filter((seconds) => seconds < longest), longest], Math.min(HOUR, longest));
    fill(durationPlace, field("For", duration));
    const rotation = RotateAfter && " What you read is rotated when the access ends.";
    fill(about, quiet(`${approvalText(choices[access.value])} The time starts then.`, rotation, Right === "admin" && ` ${ADMIN_WARNING}`));
  }

  async function change() {
    const { Right, Approvers } = choices[access.value];
    const members = { Right, Approvers, Pattern: name && asPattern(pattern.value), Reason: reason.value.trim(), DurationSeconds: Number(duration.value) };
    created = (await conclave("CreateAccessRequest", members)).Request;
  }

  draw();
  ask({
    title: "Request access",
    content: [
      name && field("Secrets", pattern, "A name, or a pattern such as prod/shop/*. Ask only for what you need."),
      h(".columns", field("Access", access), durationPlace),
      field("Reason", reason, "The approvers see it, and it is kept on record. Do not enter a secret value."),
      about,
    ],
    label: "Send request",
    change,
    done: "The request is sent.",
    next: () => address("requests", created.RequestId),
  });
}

/** Opens the request dialog for a name whose call was refused. */
export async function requestRefused(name, right) {
  const grants = await requestableGrants(name);
  if (!grants.length) throw new Error("No grant lets you request this here. Sign in with your company account, or ask an administrator.");
  askForAccess(grants, name, right);
}

/**
 * Returns what the page of a secret or parameter shows if the caller lacks `reading` or `writing`: a `notice` that the
 * value cannot be read, or an `action` that requests the right to write. `name` starts with `ssm:` for a parameter.
 */
export async function accessOffer(name, reading, writing) {
  const [readMissing, writeMissing] = await Promise.all([missingRight(reading), missingRight(writing)]);
  if (!readMissing && !writeMissing) return {};
  const grants = await requestableGrants(name).catch(() => []);
  if (!readMissing) {
    const mayWrite = grants.some(({ Right }) => Right !== "read");
    return { action: mayWrite && button("Request write access", () => askForAccess(grants, name, "write")) };
  }
  const title = "You may not read this value.";
  if (!grants.length) return { notice: notice("", title, h("p", "If you need it, ask an administrator of your account for ", h("code", readMissing), ".")) };
  const { Requests = [] } = await conclave("ListAccessRequests").catch(() => ({}));
  const pending = Requests.find(({ IsOwn, State, Pattern }) => IsOwn && State === "pending" && Pattern && matchesPattern(Pattern, name));
  const next = pending
    ? h("p", link("Your request", "requests", pending.RequestId), ` waits for ${pending.Approvers}.`)
    : [h("p", "You can request it for a limited time."), button("Request access", () => askForAccess(grants, name), { tone: "primary" })];
  return { notice: notice("", title, next), isRequestable: true };
}
