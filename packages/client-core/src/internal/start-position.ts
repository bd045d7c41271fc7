// Moments and start positions, as text: for the command line, HTTP and the dashboard.

import {
  formatMoment,
  type ImpliedDay,
  omissionIn,
  tryParseCalendarTime,
} from "./calendar-time.js";
import { TIME_TEXT_LENGTH_MAX, tryParseDuration } from "./duration.js";
import { InputError, quoteInput } from "./input-error.js";
import { parseOffset } from "./quantity.js";

/** Where reading starts, in the shape of the consumer's `from`. */
export type StartPosition =
  | "earliest"
  | "latest"
  | { readonly offset: number }
  | { readonly timestamp: number }
  | { readonly last: number };

const MOMENT_FORMS = "a duration back from now (10m), or a date (2026-01-31 12:00)";
const FUTURE_FORMS =
  "a time of day (18:00, tomorrow 9:00), a date (2026-01-31 12:00), or a Unix time";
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

function tryParseMoment(text: string, nowMs: number, implied: ImpliedDay): number | undefined {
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
  const atMs = backMs === undefined ? tryParseCalendarTime(time, nowMs, implied) : nowMs - backMs;
  return atMs === undefined ? undefined : Math.max(0, atMs);
}

/**
 * Returns the milliseconds since 1970 of a date, a time of day, a duration back from now, or a Unix
 * time. `timestamp:N` is in seconds if it has 10 digits, and else in milliseconds.
 * @throws InputError
 */
export function parseMoment(text: string, nowMs: number, implied: ImpliedDay = "today"): number {
  const atMs = tryParseMoment(text.trim(), nowMs, implied);
  if (atMs === undefined) {
    const forms = implied === "next" ? FUTURE_FORMS : MOMENT_FORMS;
    throw new InputError("malformed", `Expected ${forms}, got ${quoteInput(text)}.`);
  }
  return atMs;
}

/** Says how a valid moment or start position was read, if it leaves out its zone or its date. */
export function momentAssumption(
  text: string,
  nowMs: number,
  implied: ImpliedDay = "today",
): string | undefined {
  const time = text.trim().replace(/^timestamp:\s*/i, "");
  const isNumber = /^(?:offset:|last:|\d+$)/i.test(time);
  const atMs = isNumber ? undefined : tryParseCalendarTime(time, nowMs, implied);
  const omission = atMs === undefined ? undefined : omissionIn(time);
  return atMs === undefined || omission === undefined
    ? undefined
    : `${text.trim()} has no ${omission}, so it means ${formatMoment(Math.max(0, atMs))}.`;
}

const noPosition = (text: string): InputError =>
  new InputError("malformed", `Expected ${POSITION_FORMS}, got ${quoteInput(text)}.`);

const negativePosition = (text: string): InputError =>
  new InputError(
    "ambiguous",
    `${text} can mean the start, the end, or a number of records back. Expected earliest, latest or last:${text.slice(1)}.`,
  );

/** Reads the N of `offset:N` or `last:N`. @throws InputError */
function countIn(position: string, text: string): number {
  // A program may print a count as JavaScript writes it: `1e3`, `0x10`, `+5`.
  const literal = /^\s*(?:\+|0[box]|[\d.]+e|\d+\.$)/.test(text) ? Number(text) : Number.NaN;
  try {
    return Number.isSafeInteger(literal) ? literal : parseOffset(text);
  } catch (error) {
    throw error instanceof InputError && error.reason === "malformed"
      ? noPosition(position)
      : error;
  }
}

/**
 * Reads `earliest`, `latest` or `end`, `offset:42`, `last:10`, and every form of {@link parseMoment}.
 * @throws InputError
 */
export function parseStartPosition(text: string, nowMs: number): StartPosition {
  const word = text.trim().toLowerCase();
  if (word === "earliest" || word === "latest") {
    return word;
  }
  if (word === "end") {
    return "latest";
  }
  const [, kind, argument] = /^(offset|last):(.+)$/.exec(word) ?? [];
  if (argument !== undefined) {
    const count = countIn(text, argument);
    return kind === "offset" ? { offset: count } : { last: count };
  }
  const timestamp = tryParseMoment(text.trim(), nowMs, "today");
  if (timestamp === undefined) {
    throw /^-\d+$/.test(word) ? negativePosition(word) : noPosition(text);
  }
  return { timestamp };
}

/** As {@link parseStartPosition}, for a place where a bare number is an offset. @throws InputError */
export function parseOffsetOrPosition(text: string, nowMs: number): StartPosition {
  try {
    return { offset: parseOffset(text) };
  } catch (error) {
    // A number that is no valid offset must not become a time.
    if (/^[\d_,]*\.?[\d_,]+\s*[kmg]?$/i.test(text.trim())) {
      throw error;
    }
    return parseStartPosition(text, nowMs);
  }
}
