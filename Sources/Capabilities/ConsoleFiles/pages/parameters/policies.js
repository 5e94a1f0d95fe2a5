// A parameter's expiry and reminders, which the API calls its policies.

import { h } from "../ui/dom.js";
import { field, input } from "../ui/forms.js";
import { count } from "../ui/layout.js";

const policiesOf = (parameter) => (parameter.Policies ?? []).map((policy) => JSON.parse(policy.PolicyText));
const period = (number, unit) => count(Number(number), unit === "Days" ? "day" : "hour");

export const expiryOf = (parameter) => policiesOf(parameter).find((policy) => policy.Type === "Expiration")?.Attributes.Timestamp;

export function remindersOf(parameter) {
  return policiesOf(parameter).flatMap(({ Attributes: { Before, After, Unit } }) => {
    if (Before) return `${period(Before, Unit)} before it expires`;
    return After ? `After ${period(After, Unit)} without a change` : [];
  });
}

/** Formats a timestamp for a datetime-local input. */
function localTime(timestamp) {
  const date = new Date(timestamp);
  return new Date(date - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/**
 * Creates the policy fields. `read` returns all policies, or undefined if none was changed. Policies without a field,
 * such as a second reminder, are preserved.
 */
export function policiesEditor(parameter) {
  const old = policiesOf(parameter);

  function part(Type, attributes, toText, fromText) {
    const policy = old.find((each) => each.Type === Type && each.Attributes.Unit !== "Hours");
    const text = policy ? toText(policy.Attributes) : "";
    const control = input({ ...attributes, value: text });
    const read = () => (control.value ? [{ Type, Version: "1.0", Attributes: fromText(control.value) }] : []);
    return { policy, control, read, isChanged: () => control.value !== text };
  }

  const days = (Type, name) => part(Type, { type: "number", min: 1, max: 999_999 }, (all) => all[name], (text) => ({ [name]: text, Unit: "Days" }));
  const expiry = part("Expiration", { type: "datetime-local" }, (all) => localTime(all.Timestamp), (text) => ({ Timestamp: new Date(text) }));
  const [before, after] = [days("ExpirationNotification", "Before"), days("NoChangeNotification", "After")];

  function read() {
    const changed = [expiry, before, after].filter((each) => each.isChanged());
    if (!changed.length) return undefined;
    if (before.control.value && !expiry.control.value) throw new Error("A reminder before the expiry needs an expiry. Enter one, or clear the days.");
    return [...old.filter((policy) => !changed.some((each) => each.policy === policy)), ...changed.flatMap((each) => each.read())];
  }

  const element = [
    field("Expires", expiry.control, "In your time zone. The parameter is then deleted with all its versions."),
    h(".columns", field("Remind days before it expires", before.control), field("Remind after days without a change", after.control)),
    h("small", "These need the Advanced tier. Reminders appear on the overview."),
  ];
  return { element, read };
}
