// Moments in options and records: a `Date`, or milliseconds since 1970.

import { type Rule, refusal } from "../options/option-rules.js";
import { mismatch } from "../options/wording.js";

/** The `timestamp` of a position: milliseconds since 1970, or a `Date`. */
export type Moment = number | Date;

/** In milliseconds this is in 1973, and in seconds it is beyond the year 5000. */
const DELIVERY_MS_MIN = 1e11;

/** As milliseconds these numbers lie in early 1970, and as seconds between 2001 and 2286. */
const looksLikeSeconds = (timestamp: number): boolean => timestamp >= 1e9 && timestamp < 1e10;

/** Returns the milliseconds of a moment, or what was expected in its place. */
function millisecondsSince1970(value: unknown): number | { readonly expected: string } {
  // `instanceof` does not know a `Date` of another realm.
  const timeMs = Object.prototype.toString.call(value) === "[object Date]" ? Number(value) : value;
  if (typeof timeMs === "number" && timeMs >= 0 && timeMs <= Number.MAX_SAFE_INTEGER) {
    return timeMs;
  }
  const advice = typeof value === "string" ? " (convert a text with new Date(text))" : "";
  return { expected: `a Date or milliseconds since 1970${advice}` };
}

/** As `millisecondsSince1970`, for a delivery. A small number is a duration, or counts seconds. */
export function deliveryMs(value: unknown): number | { readonly expected: string } {
  const timeMs = millisecondsSince1970(value);
  return typeof timeMs === "number" && timeMs < DELIVERY_MS_MIN
    ? {
        expected:
          "milliseconds since 1970 (multiply seconds by 1000, or write delayMs for a duration)",
      }
    : timeMs;
}

/** The rule for `deliverAt`. It also takes a bigint, and the objects of date libraries. */
export const deliveryMoment: Rule<Date | number> = (value, name) => {
  const isConvertible = typeof value === "bigint" || value instanceof Object;
  const timeMs = deliveryMs(isConvertible ? Number(value) : value);
  if (typeof timeMs !== "number") {
    throw refusal(mismatch(name, timeMs.expected, value));
  }
  return timeMs;
};

/**
 * The rule for a moment to search a log for. Records may carry any timestamps, so a `Date` may
 * name a time that a number would be refused for.
 */
export const searchedMoment: Rule<number> = (value, name) => {
  const timeMs = millisecondsSince1970(value);
  if (typeof timeMs !== "number" || !Number.isInteger(timeMs)) {
    const expected = typeof timeMs === "number" ? "whole milliseconds since 1970" : timeMs.expected;
    throw refusal(mismatch(name, expected, value));
  }
  if (typeof value === "number" && looksLikeSeconds(value)) {
    throw refusal(
      `${name}: the number looks like Unix seconds; multiply it by 1000, or pass a Date`,
    );
  }
  return timeMs;
};
