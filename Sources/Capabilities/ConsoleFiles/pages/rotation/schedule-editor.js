// The schedule editor, with a preview of the rotation dates that the node computes.

import { conclave, secrets } from "../api/services.js";
import { fill, h } from "../ui/dom.js";
import { checkbox, checkField, field, input, select } from "../ui/forms.js";
import { ago, fold, quiet, table, time } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { clock, expressionOf, inWords, parse, RHYTHMS, WEEKDAYS, WEEKS } from "./schedule.js";

const TYPING_MILLISECONDS = 250;
const inUTC = (parts) => new Intl.DateTimeFormat("en-GB", { ...parts, timeZone: "UTC" });
const DATE = inUTC({ weekday: "short", day: "numeric", month: "short", year: "numeric" });
const CLOCK = inUTC({ hour: "2-digit", minute: "2-digit" });

export const rotate = (SecretId, members) => secrets("RotateSecret", { SecretId, ClientRequestToken: crypto.randomUUID(), ...members });

const labelled = (values, label) => Object.fromEntries(values.map((value) => [value, label(value)]));
const range = (first, last) => Array.from({ length: last - first + 1 }, (_, index) => first + index);
const titled = (words, label) => labelled(Object.keys(words), (key) => label(words[key]));

/** Returns the label, control and optional hint for each field name. */
function makeControls() {
  return {
    days: ["Days", input({ type: "number", min: 1, max: 1000, required: true, value: 30 })],
    hours: ["Interval", select(labelled([4, 6, 8, 12], (hours) => `Every ${hours} hours`), { value: 12 })],
    week: ["Week", select(titled(WEEKS, (week) => `The ${week}`))],
    weekday: ["Weekday", select(WEEKDAYS, { value: "TUE" })],
    day: ["Day", select({ ...labelled(range(1, 28), String), L: "The last" })],
    months: ["Months", select({ "*": "Every month", "1/3": "Every quarter" })],
    hour: ["From (UTC)", select(labelled(range(0, 23), clock), { value: 9 })],
    expression: ["Expression", input({ required: true, maxlength: 256 }), "In UTC: rate(6 hours), or cron(0 16 ? * SAT *) for Saturdays at 16:00."],
  };
}

function dates(rotations) {
  const columns = {
    Date: (each) => time(each.Date, DATE),
    "At (UTC)": (each) => time(each.Date, CLOCK),
    "Window (UTC)": (each) => [time(each.WindowStart, CLOCK), " to ", time(each.WindowEnd, CLOCK)],
    "From now": (each) => ago(each.Date),
  };
  return h(".dates", table(rotations, columns, "Without a schedule, the secret rotates only on demand."));
}

/**
 * Creates the editor. `secret` has the current `RotationRules`, if any. `read` returns members of a RotateSecret
 * request. `foldsDates` leaves only the schedule itself in view.
 */
export async function scheduleEditor(secret, { rotatesNow, foldsDates }) {
  const old = secret.RotationRules;
  const [rhythmName, values] = parse(expressionOf(old) ?? "rate(30 days)");
  const controls = makeControls();
  for (const [name, value] of Object.entries(values)) controls[name][1].value = value;
  const rhythm = select(titled(RHYTHMS, (each) => each.title), { value: rhythmName });
  const duration = input({ type: "number", min: 1, max: 24, value: old?.Duration && parseInt(old.Duration) });
  const atOnce = checkbox({ checked: rotatesNow });
  const [fields, summary, preview] = [h(".columns"), h("div", { role: "status" }), h(".stack.preview")];
  let [shown, timer, lastRequest] = [undefined, undefined, 0];

  const expression = () => shown.write(Object.fromEntries(shown.fields.map((name) => [name, controls[name][1].value])));
  const rules = () => ({ ScheduleExpression: expression(), Duration: duration.value ? `${duration.valueAsNumber}h` : undefined });

  function showFields() {
    if (shown) controls.expression[1].value = expression();
    shown = RHYTHMS[rhythm.value];
    fill(fields, shown.fields.map((name) => field(...controls[name])));
  }

  showFields();
  const untouched = expressionOf(old) && JSON.stringify(rules());
  // Omit unchanged rules, so that rules written by Terraform keep their exact form and their next window.
  const read = () => ({ RotationRules: JSON.stringify(rules()) === untouched ? undefined : rules(), RotateImmediately: atOnce.checked });

  async function describe() {
    const invalid = element.querySelector("input:invalid");
    if (invalid) return [quiet(`${invalid.labels[0].textContent}: ${invalid.validationMessage}`)];
    const words = inWords(rules());
    const title = h("div", h("h3", words), words !== expression() && h("small", h("code", expression())));
    try {
      return [title, dates((await conclave("DescribeRotationSchedule", { SecretId: secret.ARN, ...read() })).Rotations)];
    } catch (error) {
      if (error.code !== "AccessDenied") return [problem(error)];
      return [title, quiet("To see the next dates, you need the right conclave:DescribeRotation.")];
    }
  }

  async function showDates() {
    const request = ++lastRequest;
    const [head, body] = await describe();
    if (request !== lastRequest) return;
    fill(summary, head);
    fill(preview, body);
    preview.ariaBusy = null;
  }

  function oninput({ target }) {
    if (target === rhythm) showFields();
    lastRequest++;
    preview.ariaBusy = "true";
    clearTimeout(timer);
    timer = setTimeout(showDates, target.type === "number" || target.type === "text" ? TYPING_MILLISECONDS : 0);
  }

  const details = [field("Window in hours", duration, "Optional. Rotations start in its first half."), h(".stack.well", summary, preview)];
  const element = h(
    ".stack.schedule",
    { oninput },
    h(".columns", field("Rotate", rhythm), fields),
    checkField("Also rotate now", atOnce),
    foldsDates ? fold("Window and next dates", details) : details,
  );
  await showDates();
  return { element, read };
}
