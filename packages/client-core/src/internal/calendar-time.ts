// Dates and times of day as users and their tools write them. `Date.parse` is not used: it guesses
// the order of day and month, rolls 31 June over into July, and differs between browsers.

import { InputError, quoteInput } from "./input-error.js";

interface Day {
  readonly year: number;
  /** 1 to 12. */
  readonly month: number;
  readonly day: number;
}

/**
 * The day of a time of day that stands alone. `today` refuses a time that has not come yet. `last`
 * and `next` are its nearest occurrences before and after now.
 */
export type ImpliedDay = "today" | "last" | "next";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

const monthNames =
  "january february march april may june july august september october november december".split(
    " ",
  );
const weekdayNames = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

const ZONE = String.raw`(?:utc|gmt)?\s?[+-]\d{1,2}(?::?\d{2})?|utc|gmt|z`;
const CLOCK = new RegExp(
  String.raw`(?:^|\s|(?<=\d)t)(\d{1,2}):(\d{2})(?::(\d{2})(?:[.,](\d+))?)?\s?([ap]m)?\s?(${ZONE})?(?=\s|$)`,
);
/** A zone after the date, as `git log` writes it, or the `utc` of Go's `+0000 UTC`. */
const LAST_ZONE = new RegExp(String.raw`\s(${ZONE})$`);
const WEEKDAY = /^(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?\s/;

const twoDigits = (value: number): string => String(value).padStart(2, "0");
const isoDay = ({ year, month, day }: Day): string =>
  `${year}-${twoDigits(month)}-${twoDigits(day)}`;

/** Returns how far the local zone is ahead of UTC at a moment. */
const localOffsetMs = (atMs: number): number => -new Date(atMs).getTimezoneOffset() * MINUTE_MS;

function formatOffset(offsetMs: number): string {
  const minutes = Math.round(Math.abs(offsetMs) / MINUTE_MS);
  const sign = offsetMs < 0 ? "-" : "+";
  return `${sign}${twoDigits(Math.floor(minutes / 60))}:${twoDigits(minutes % 60)}`;
}

/** Formats a moment in the local zone and names the zone: `2026-03-02 09:00:00 +01:00`. */
export function formatMoment(atMs: number): string {
  const offsetMs = localOffsetMs(atMs);
  const wallClock = new Date(atMs + offsetMs).toISOString();
  const text = wallClock.replace("T", " ").replace(/(?:\.000)?Z$/, "");
  return `${text} ${offsetMs === 0 ? "UTC" : formatOffset(offsetMs)}`;
}

function zoneOffsetMs(zone: string): number {
  const [, sign, hours = "0", minutes = "0"] = /([+-])(\d{1,2}?):?(\d{2})?$/.exec(zone) ?? [];
  if (Number(hours) > 23 || Number(minutes) > 59) {
    throw new InputError("impossible", `${quoteInput(zone)} is not a UTC offset. Expected +01:00.`);
  }
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

/** Reads `25.03.2026` and `3/25/2026` where only one order of day and month is possible. */
function dayWithYearLast(text: string): Day | undefined {
  const match = /^(\d{1,2})[./-] ?(\d{1,2})[./-] ?(\d{4})$/.exec(text);
  if (match === null) {
    return undefined;
  }
  const [first = 0, second = 0, year = 0] = match.slice(1).map(Number);
  const dayFirst = { year, month: second, day: first };
  const monthFirst = { year, month: first, day: second };
  if (first !== second && Math.max(first, second) <= 12 && Math.min(first, second) >= 1) {
    throw new InputError(
      "ambiguous",
      `${quoteInput(text)} can have the day or the month first. ` +
        `Write year-month-day: ${isoDay(dayFirst)} or ${isoDay(monthFirst)}.`,
    );
  }
  return second > 12 ? monthFirst : dayFirst;
}

function dayWithMonthName(text: string): Day | undefined {
  const { day, name, year } =
    /^(?<day>\d{1,2})\.?[ -](?<name>[a-z]{3,})\.?[ -](?<year>\d{4})$/.exec(text)?.groups ??
    /^(?<name>[a-z]{3,})\.? (?<day>\d{1,2}) (?<year>\d{4})$/.exec(text)?.groups ??
    {};
  const month = name === undefined ? 0 : monthNames.findIndex((full) => full.startsWith(name)) + 1;
  return month === 0 ? undefined : { year: Number(year), month, day: Number(day) };
}

const daysFromToday = new Map(Object.entries({ "": 0, today: 0, yesterday: -1, tomorrow: 1 }));

/** @param today the present, shifted so that its UTC fields show the user's wall clock */
function dayOf(text: string, today: number): Day | undefined {
  const days = daysFromToday.get(text);
  if (days !== undefined) {
    const date = new Date(today + days * DAY_MS);
    return { year: date.getUTCFullYear(), month: date.getUTCMonth() + 1, day: date.getUTCDate() };
  }
  const [, year, month, day] = /^(\d{4})[./-](\d{1,2})[./-](\d{1,2})$/.exec(text) ?? [];
  return year === undefined
    ? (dayWithYearLast(text) ?? dayWithMonthName(text))
    : { year: Number(year), month: Number(month), day: Number(day) };
}

function midnightUtc(day: Day): number {
  const date = new Date(0);
  date.setUTCFullYear(day.year, day.month - 1, day.day);
  if (date.getUTCMonth() !== day.month - 1 || date.getUTCDate() !== day.day) {
    throw new InputError(
      "impossible",
      `The date ${isoDay(day)} does not exist. Expected a day of the calendar as year-month-day.`,
    );
  }
  return date.getTime();
}

/** Returns the milliseconds since midnight. `24:00` is the end of the day, as in ISO 8601. */
function timeOfDayMs(clock: RegExpExecArray): number {
  const [hour = 0, minute = 0, second = 0] = clock.slice(1, 4).map((part) => Number(part ?? 0));
  const millisecond = Number((clock[4] ?? "").padEnd(3, "0").slice(0, 3));
  const half = clock[5];
  const hourOfDay = half === undefined ? hour : (hour % 12) + (half === "pm" ? 12 : 0);
  const total = (hourOfDay * 60 + minute) * MINUTE_MS + second * 1_000 + millisecond;
  if (minute > 59 || second > 59 || total > DAY_MS || (half !== undefined && hour > 12)) {
    throw new InputError(
      "impossible",
      `${quoteInput(clock[0].replace(/^[t\s]/, ""))} is not a time of day. Expected 00:00 to 23:59:59.`,
    );
  }
  return total;
}

/** Finds the moment at which local clocks show a time. Daylight saving skips or repeats some. */
function localMoment(text: string, wallClockMs: number): number {
  const offsets = [...new Set([-DAY_MS, DAY_MS].map((step) => localOffsetMs(wallClockMs + step)))];
  const [offset, other] = offsets.filter((each) => localOffsetMs(wallClockMs - each) === each);
  if (offset !== undefined && other === undefined) {
    return wallClockMs - offset;
  }
  const isSkipped = offset === undefined;
  throw new InputError(
    isSkipped ? "impossible" : "ambiguous",
    `Local clocks ${isSkipped ? "skip" : "repeat"} ${quoteInput(text)} for daylight saving time. ` +
      `Add the UTC offset: ${offsets.map(formatOffset).join(" or ")}.`,
  );
}

function refuseZoneName(text: string, dateText: string): void {
  const name = /\b(?:[a-z]{1,3}[sde]t|[a-z]+\/[a-z_]+)\b/.exec(dateText)?.[0];
  if (name !== undefined) {
    throw new InputError(
      "ambiguous",
      `${quoteInput(text)} has a zone name. Write UTC or an offset such as +01:00 in its place.`,
    );
  }
}

/** A text may name its zone twice, as Go's `+0000 UTC` does. */
function agreedOffsetMs(text: string, zones: readonly (string | undefined)[]): number | undefined {
  const [offsetMs, other] = zones.filter((zone) => zone !== undefined).map(zoneOffsetMs);
  if (other !== undefined && other !== offsetMs) {
    throw new InputError("ambiguous", `${quoteInput(text)} has two zones. Remove one of them.`);
  }
  return offsetMs;
}

/** A weekday only confirms a date: `Mon 09:00` must not mean this morning on a Friday. */
function checkWeekday(text: string, weekday: string | undefined, day: Day): void {
  if (weekday !== undefined && weekday !== weekdayNames[new Date(midnightUtc(day)).getUTCDay()]) {
    throw new InputError(
      "ambiguous",
      `The weekday in ${quoteInput(text)} is not that of ${isoDay(day)}. ` +
        "Write the date as year-month-day.",
    );
  }
}

interface Parts {
  readonly weekday: string | undefined;
  readonly dateText: string;
  readonly clock: RegExpExecArray | null;
  /** Undefined if the text names no zone. */
  readonly offsetMs: number | undefined;
}

function partsOf(text: string): Parts {
  const spelled = text
    .toLowerCase()
    .replace(/(?:,?\s)+/g, " ")
    // JavaScript's `Date` prints the zone's name after its offset.
    .replace(/(?<=[+-]\d{4}) \(.*\)$/, "");
  const weekday = WEEKDAY.exec(spelled)?.[0].slice(0, 3);
  const plain = spelled.replace(WEEKDAY, "");
  const clock = CLOCK.exec(plain);
  const rest = plain.replace(CLOCK, "");
  const offsetMs = agreedOffsetMs(text, [clock?.[6], LAST_ZONE.exec(rest)?.[1]]);
  const dateText = rest.replace(LAST_ZONE, "").trim();
  return { weekday, dateText, clock, offsetMs };
}

/** Returns the part that a valid date or time of day leaves out, if any. */
export function omissionIn(text: string): "time zone" | "date" | undefined {
  const { dateText, offsetMs } = partsOf(text);
  if (offsetMs === undefined) {
    return "time zone";
  }
  return dateText === "" ? "date" : undefined;
}

/** @param today as in `dayOf` */
function nameOfDay(implied: ImpliedDay, clock: RegExpExecArray, today: number): string {
  const hasPassed = timeOfDayMs(clock) <= today % DAY_MS;
  const names = hasPassed
    ? { last: "today", next: "tomorrow" }
    : { last: "yesterday", next: "today" };
  return implied === "today" ? implied : names[implied];
}

/**
 * Returns the moment of a date, a time of day or both, or undefined if the text is something else.
 * Without a zone they are local, and a date alone is the start of that day.
 * @throws InputError
 */
export function tryParseCalendarTime(
  text: string,
  nowMs: number,
  implied: ImpliedDay,
): number | undefined {
  const { clock, dateText, offsetMs, weekday } = partsOf(text);
  const today = nowMs + (offsetMs ?? localOffsetMs(nowMs));
  const isAlone = dateText === "" && clock !== null;
  const day = dayOf(isAlone ? nameOfDay(implied, clock, today) : dateText, today);
  if (day === undefined || (clock === null && dateText === "")) {
    refuseZoneName(text, clock === null ? "" : dateText);
    return undefined;
  }
  checkWeekday(text, weekday, day);
  const wallClockMs = midnightUtc(day) + (clock === null ? 0 : timeOfDayMs(clock));
  if (wallClockMs < -DAY_MS) {
    throw new InputError("impossible", `Expected a time from 1970 on, got ${quoteInput(text)}.`);
  }
  if (clock === null && offsetMs === undefined) {
    // A day whose midnight is skipped still has a start.
    return new Date(day.year, day.month - 1, day.day).getTime();
  }
  const atMs = offsetMs === undefined ? localMoment(text, wallClockMs) : wallClockMs - offsetMs;
  if (isAlone && implied === "today" && atMs > nowMs) {
    throw new InputError(
      "ambiguous",
      `${quoteInput(text)} is later today. Write "yesterday ${text}", or add the date.`,
    );
  }
  return atMs;
}
