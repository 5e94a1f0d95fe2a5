// The time range of a search, and the intervals of its chart. Times are in milliseconds since 1970.

import { now } from "../api/node.js";

const [SECOND, MINUTE, HOUR, DAY] = [1_000, 60_000, 3_600_000, 86_400_000];
const BARS_MAX = 64;
const UNITS = [
  ["second", SECOND, [1, 5, 15, 30]],
  ["minute", MINUTE, [1, 2, 5, 15, 30]],
  ["hour", HOUR, [1, 3, 6, 12]],
  ["day", DAY, [1, 2, 7, 30, 365]],
];
const STEPS = UNITS.flatMap(([unit, length, numbers]) =>
  numbers.map((number) => ({ length: number * length, words: number === 1 ? unit : `${number} ${unit}s` })),
);

export const PERIODS = {
  "1h": ["Last hour", HOUR],
  "24h": ["Last 24 hours", DAY],
  "7d": ["Last 7 days", 7 * DAY],
  "30d": ["Last 30 days", 30 * DAY],
  "90d": ["Last 90 days", 90 * DAY],
  all: ["All time"],
};

const stepFor = (span) => STEPS.find(({ length }) => span <= length * BARS_MAX) ?? STEPS.at(-1);
export const zoneOffset = (time) => new Date(time).getTimezoneOffset() * MINUTE;

/** Returns a period whose start is `start` rounded down to an interval boundary in the browser's time zone. */
export function roundPeriod(start, until) {
  const step = stepFor(Math.max((until ?? now()) - start, MINUTE));
  return { since: start - ((start - zoneOffset(start)) % Math.min(step.length, DAY)), until, step };
}

/** Parses a date, or a timestamp with a time zone. Returns NaN for anything else. */
export const parseTime = (text) => (/^(19[7-9]|[2-9]\d\d)\d-\d\d-\d\d(T\d\d:\d\d:\d\d(Z|[+-]\d\d:\d\d))?$/.test(text) ? Date.parse(text) : NaN);

/** Builds a period from the URL's parameters. For "All time", the result has neither `since` nor `step`. */
export function periodOf({ since, until }) {
  function read(text) {
    if (Number.isNaN(parseTime(text))) throw new Error(`“${text}” is not a time like 2026-01-31T12:00:00Z. Choose a period, and search again.`);
    return parseTime(text);
  }
  const end = until ? read(until) : undefined;
  if (since === "all") return { until: end };
  const start = Object.hasOwn(PERIODS, since) ? now() - PERIODS[since][1] : read(since);
  if (start >= (end ?? Infinity)) throw new Error("The period ends before it begins. Choose an earlier start or a later end.");
  return Object.hasOwn(PERIODS, since) ? roundPeriod(start, end) : { since: start, until: end, step: stepFor((end ?? now()) - start) };
}
