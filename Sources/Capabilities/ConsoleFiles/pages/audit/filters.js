// The filter form for audit records. A query holds the URL's string parameters: person, secret, action, outcome, since,
// until, request and lookups.

import { optionsToggle } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, input, select, submitButton, suggestions } from "../ui/forms.js";
import { redactTokens } from "../ui/layout.js";
import { parseTime, PERIODS, zoneOffset } from "./period.js";
import { timeText } from "./search.js";

const OUTCOMES = { "": "Any", ok: "OK", denied: "Denied", failed: "Failed", unknown: "Unknown" };
const ACTIONS = ["*GetSecretValue", "*GetParameter*", "CreateSecret", "PutSecretValue", "DeleteSecret", "Rotation*", "iam:*", "SignIn"];

const toLocal = (time) => (Number.isNaN(time) ? "" : timeText(time - zoneOffset(time)).slice(0, -1));
const fromLocal = ({ value }) => (value ? timeText(Date.parse(value)) : "");
const textOf = ({ value }) => redactTokens(value.trim());
const keyOfToken = (text) => text.match(/conclave-app-v\d+\.(\w{16,})/)?.[1] ?? text;

/**
 * Creates the form, which calls `search` with the query on submit. `show(query)` fills in the form. `terms` holds the
 * fields that only SearchAuditRecords supports.
 */
export function filterForm(hasSecret, search) {
  const [person, secret] = [input({ placeholder: "User, role or access key" }), input({ placeholder: "Name, or prod/shop/" })];
  const action = input({ placeholder: "Name, or Get*" });
  const outcome = select(OUTCOMES, { onchange: submit });
  const periods = Object.fromEntries(Object.entries(PERIODS).map(([name, [label]]) => [name, label]));
  const period = select({ ...periods, custom: "Custom" }, { onchange: () => (period.value === "custom" ? showTimes() : submit()) });
  const [from, to] = [0, 1].map(() => input({ type: "datetime-local", step: 1, min: "1970-01-02T00:00", max: "9999-01-01T00:00" }));
  const times = h(".audit-times", field("From", from), field("To", to));
  const lookups = checkbox({ onchange: submit });
  const controls = { Person: person, ...(hasSecret && { Secret: secret }), Action: action, Outcome: outcome, Period: period };
  const fields = Object.entries(controls).map(([label, control]) => field(label, control));
  const terms = h(".audit-terms", fields, times, submitButton("Search"), suggestions(action, Promise.resolve(ACTIONS)));
  // The filter for one access request comes from a link, and can only be removed here.
  const [request, requestPlace] = [checkbox({ onchange: submit }), h(".stack")];
  const options = [requestPlace, checkField("Show the console's own look-ups", lookups)];
  // On a phone the form is folded away, and this line says what it filters by.
  const inForce = h("p.audit-in-force");
  const element = h("form", { role: "search", "aria-label": "Audit trail" }, inForce, optionsToggle("Filters", false), h(".stack", terms, options));

  function showTimes() {
    times.hidden = from.disabled = to.disabled = period.value !== "custom";
  }

  function submit() {
    element.requestSubmit();
  }

  element.onsubmit = (event) => {
    event.preventDefault();
    const time = period.value === "custom" ? { since: fromLocal(from) || "all", until: fromLocal(to) } : { since: period.value, until: "" };
    const texts = { person: keyOfToken(textOf(person)), secret: textOf(secret), action: textOf(action) };
    search({ ...texts, outcome: outcome.value, ...time, request: request.checked ? request.value : "", lookups: lookups.checked ? "shown" : "" });
  };

  function show(query) {
    for (const [name, control] of Object.entries({ person, secret, action, outcome })) control.value = query[name] ?? "";
    period.value = Object.hasOwn(PERIODS, query.since) && !query.until ? query.since : "custom";
    [from.value, to.value] = [toLocal(parseTime(query.since)), toLocal(parseTime(query.until))];
    Object.assign(request, { checked: Boolean(query.request), value: query.request ?? "" });
    fill(requestPlace, query.request && checkField(`Only the access request ${query.request}`, request));
    lookups.checked = query.lookups === "shown";
    showTimes();
    const texts = [query.person, query.secret, query.action, query.outcome && OUTCOMES[query.outcome], query.request && `Request ${query.request}`];
    fill(inForce, [periods[period.value] ?? "Custom period", ...texts].filter(Boolean).join(" · "));
  }

  return { element, terms, show };
}
