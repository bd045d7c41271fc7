// Moments and start positions, for the command line and the dashboard.

import { isLocalTime, tryParseCalendarTime } from "./calendar-time.js";
import { TIME_TEXT_LENGTH_MAX, tryParseDuration } from "./duration.js";
import { InputError, quoteInput } from "./input-error.js";

/** Where reading starts, in the shape of the consumer's `from`. */
export type StartPosition =
  | "earliest"
  | "latest"
  | { readonly offset: number }
  | { readonly timestamp: number }
  | { readonly last: number };

const MOMENT_FORMS = "a duration back from now (10m), or a date (2026-01-31 12:00)";
const POSITION_FORMS = `earliest, latest, offset:N, last:N, ${MOMENT_FORMS}`;

/** Unix time has 10 digits in seconds and 13 in milliseconds, from 2001 to 2286. */
const SECONDS_DIGITS = 10;
const MILLISECONDS_DIGITS = 13;
/** The start of `date +%Y%m%d%H%M%S`. */
const COMPACT_DATE = /^20\d\d(?:0[1-9]|1[0-2])[0-3]\d/;

function unixTimeMs(digits: string, unit: string | undefined): number {
  const isSeconds = unit === undefined ? digits.length === SECONDS_DIGITS : unit === "s";
  const atMs = Number(digits) * (isSeconds ? 1_000 : 1);
  if (atMs >= 10 ** (MILLISECONDS_DIGITS + 1)) {
    throw new InputError(
      "impossible",
      `${digits} is too large for a Unix time. Expected seconds (10 digits) or milliseconds (13).`,
    );
  }
  return atMs;
}

function tryParseMoment(text: string, nowMs: number): number | undefined {
  if (text.length > TIME_TEXT_LENGTH_MAX) {
    return undefined;
  }
  if (/^\d+$/.test(text)) {
    if (text.length !== SECONDS_DIGITS && text.length < MILLISECONDS_DIGITS) {
      throw new InputError(
        "ambiguous",
        `${text} can be an offset, a duration or a date. ` +
          `Expected offset:${text}, a unit as in ${text}s, or year-month-day.`,
      );
    }
    const atMs = unixTimeMs(text, undefined);
    if (atMs > nowMs && COMPACT_DATE.test(text)) {
      throw new InputError(
        "ambiguous",
        `${text} can be a date or a Unix time in the future. ` +
          `Write year-month-day, or timestamp:${text}.`,
      );
    }
    return atMs;
  }
  const [, digits, unit] = /^timestamp:\s*(\d+)(s|ms)?$/i.exec(text) ?? [];
  if (digits !== undefined) {
    return unixTimeMs(digits, unit?.toLowerCase());
  }
  const time = text.replace(/^timestamp:\s*/i, "");
  const backMs = /^now$/i.test(time) ? 0 : tryParseDuration(time.replace(/^(?:now)?-| ago$/i, ""));
  const atMs = backMs === undefined ? tryParseCalendarTime(time, nowMs) : nowMs - backMs;
  return atMs === undefined ? undefined : Math.max(0, atMs);
}

/**
 * Returns the milliseconds since 1970 of a date, a time of day, a duration back from now, or a Unix
 * time. `timestamp:N` is in seconds if it has 10 digits, and else in milliseconds.
 * @throws InputError
 */
export function parseMoment(text: string, nowMs: number): number {
  const atMs = tryParseMoment(text.trim(), nowMs);
  if (atMs === undefined) {
    throw new InputError("malformed", `Expected ${MOMENT_FORMS}, got ${quoteInput(text)}.`);
  }
  return atMs;
}

/** Returns the moment of a valid start position, if it depends on the local time zone. */
export function localMomentOf(text: string, nowMs: number): number | undefined {
  const time = text.trim().replace(/^timestamp:\s*/i, "");
  const isCalendarTime = !/^(?:offset:|last:|\d+$)/i.test(time) && isLocalTime(time, nowMs);
  return isCalendarTime ? tryParseMoment(time, nowMs) : undefined;
}

/**
 * Reads `earliest`, `latest`, `offset:42`, `last:10`, and every form of {@link parseMoment}.
 * @throws InputError
 */
export function parseStartPosition(text: string, nowMs: number): StartPosition {
  const word = text.trim().toLowerCase();
  if (word === "earliest" || word === "latest") {
    return word;
  }
  const [, kind, argument] = /^(offset|last):(.+)$/.exec(word) ?? [];
  const count = Number(argument);
  if (Number.isSafeInteger(count) && count >= 0) {
    return kind === "offset" ? { offset: count } : { last: count };
  }
  const timestamp = tryParseMoment(text.trim(), nowMs);
  if (timestamp === undefined) {
    throw new InputError("malformed", `Expected ${POSITION_FORMS}, got ${quoteInput(text)}.`);
  }
  return { timestamp };
}
