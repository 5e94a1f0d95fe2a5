// Parses and describes rotation schedules. Only the node computes dates and validates expressions.

import { count } from "../ui/layout.js";

export const WEEKDAYS = { MON: "Monday", TUE: "Tuesday", WED: "Wednesday", THU: "Thursday", FRI: "Friday", SAT: "Saturday", SUN: "Sunday" };
export const WEEKS = { "#1": "first", "#2": "second", "#3": "third", "#4": "fourth", L: "last" };
export const clock = (hour) => `${String(hour).padStart(2, "0")}:00`;

const [HOUR, WEEKDAY] = ["(?<hour>1?\\d|2[0-3])", `(?<weekday>${Object.keys(WEEKDAYS).join("|")})`];
const IN_MONTHS = "(?<months>\\*|1/3)";
// The rotation window opens at this hour; each secret rotates at its own time within the window.
const from = (hour) => `from ${clock(hour)} UTC`;
const period = (months) => (months === "*" ? "each month" : "January, April, July and October");

/**
 * The kinds of schedule. `write` builds the expression and `words` describes it. Both take the values of `fields`,
 * which are also the named groups of `pattern`.
 */
export const RHYTHMS = {
  days: {
    title: "After a number of days",
    fields: ["days"],
    pattern: "rate\\((?<days>[1-9]\\d*) days?\\)",
    write: ({ days }) => `rate(${days} days)`,
    words: ({ days }) => (days === "1" ? "Every day" : `Every ${count(Number(days), "day")}`),
  },
  hours: {
    title: "Several times a day",
    fields: ["hours"],
    pattern: "rate\\((?<hours>4|6|8|12) hours\\)",
    write: ({ hours }) => `rate(${hours} hours)`,
    words: ({ hours }) => `Every ${hours} hours`,
  },
  daily: {
    title: "Daily",
    fields: ["hour"],
    pattern: `cron\\(0 ${HOUR} \\* \\* \\? \\*\\)`,
    write: ({ hour }) => `cron(0 ${hour} * * ? *)`,
    words: ({ hour }) => `Every day ${from(hour)}`,
  },
  weekly: {
    title: "Weekly",
    fields: ["weekday", "hour"],
    pattern: `cron\\(0 ${HOUR} \\? \\* ${WEEKDAY} \\*\\)`,
    write: ({ weekday, hour }) => `cron(0 ${hour} ? * ${weekday} *)`,
    words: ({ weekday, hour }) => `Every ${WEEKDAYS[weekday]} ${from(hour)}`,
  },
  date: {
    title: "On a day of the month",
    fields: ["day", "months", "hour"],
    pattern: `cron\\(0 ${HOUR} (?<day>[1-9]|1\\d|2[0-8]|L) ${IN_MONTHS} \\? \\*\\)`,
    write: ({ day, months, hour }) => `cron(0 ${hour} ${day} ${months} ? *)`,
    words: ({ day, months, hour }) => `On ${day === "L" ? "the last day" : `day ${day}`} of ${period(months)} ${from(hour)}`,
  },
  weekday: {
    title: "On a weekday of the month",
    fields: ["week", "weekday", "months", "hour"],
    pattern: `cron\\(0 ${HOUR} \\? ${IN_MONTHS} ${WEEKDAY}(?<week>#[1-4]|L) \\*\\)`,
    write: ({ week, weekday, months, hour }) => `cron(0 ${hour} ? ${months} ${weekday}${week} *)`,
    words: ({ week, weekday, months, hour }) => `On the ${WEEKS[week]} ${WEEKDAYS[weekday]} of ${period(months)} ${from(hour)}`,
  },
  expression: {
    title: "By a rate or cron expression",
    fields: ["expression"],
    pattern: "(?<expression>.*)",
    write: ({ expression }) => expression.trim(),
    words: ({ expression }) => expression,
  },
};

export const expressionOf = (rules) => rules?.ScheduleExpression ?? (rules?.AutomaticallyAfterDays && `rate(${rules.AutomaticallyAfterDays} days)`);

/** Returns the name of the first entry of `RHYTHMS` that matches the expression, and its field values. */
export function parse(expression) {
  const matches = Object.entries(RHYTHMS).map(([name, { pattern }]) => [name, expression.match(`^${pattern}$`)?.groups]);
  return matches.find(([, values]) => values);
}

export function inWords(rules) {
  if (!expressionOf(rules)) return "On demand only";
  const [name, values] = parse(expressionOf(rules));
  return RHYTHMS[name].words(values);
}
