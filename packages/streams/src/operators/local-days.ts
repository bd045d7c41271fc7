// The calendar days of a time zone, which have 23 to 25 hours.

import { mismatch, type Rule, refusal, zoneDoubt } from "@millrace/client-core";

export const DAY_MS = 86_400_000;
/** A day's bounds take some 60 calls of `Intl`, so those of recent days are kept. */
const REMEMBERED_MAX = 4_096;

const formatOf = (timeZone: string): Intl.DateTimeFormat =>
  new Intl.DateTimeFormat("en-US", { timeZone, year: "numeric", month: "numeric", day: "numeric" });

export const timeZoneRule: Rule<string> = (value, name) => {
  try {
    formatOf(typeof value === "string" ? value : "");
  } catch {
    throw refusal(mismatch(name, 'an IANA time zone such as "Europe/Berlin"', value));
  }
  const doubt = zoneDoubt(value as string);
  if (doubt !== undefined && doubt.kind !== "sign") {
    throw refusal(`${name}: ${doubt.text}`);
  }
  return value as string;
};

export class LocalDays {
  readonly #format: Intl.DateTimeFormat;
  /** The first millisecond of each day, by the number of its date since 1970. */
  readonly #starts = new Map<number, number>();

  constructor(timeZone: string) {
    this.#format = formatOf(timeZone);
  }

  /** Returns the first millisecond of the day that has the time, and that of the next day. */
  around(time: number): readonly [start: number, end: number] {
    // No zone is a whole day away from UTC.
    let day = Math.floor(time / DAY_MS) + 1;
    while (this.#startOf(day) > time) {
      day--;
    }
    return [this.#startOf(day), this.#startOf(day + 1)];
  }

  /** Searches for the change of the date, because a zone may skip midnight or have it twice. */
  #startOf(day: number): number {
    let start = this.#starts.get(day);
    if (start === undefined) {
      start = (day + 1) * DAY_MS;
      for (let before = (day - 1) * DAY_MS; start - before > 1;) {
        const middle = Math.floor((before + start) / 2);
        if (this.#dayOf(middle) < day) {
          before = middle;
        } else {
          start = middle;
        }
      }
      if (this.#starts.size >= REMEMBERED_MAX) {
        this.#starts.clear();
      }
      this.#starts.set(day, start);
    }
    return start;
  }

  #dayOf(time: number): number {
    const parts = this.#format.formatToParts(time);
    const part = (name: string): number => Number(parts.find(({ type }) => type === name)?.value);
    return Date.UTC(part("year"), part("month") - 1, part("day")) / DAY_MS;
  }
}
