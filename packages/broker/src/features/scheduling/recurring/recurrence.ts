// The times of a schedule's runs.

import { zoneDoubt } from "@millrace/client-core";
import {
  DELAY_MS_MAX,
  MillraceError,
  type Recurrence,
  reasonOf,
  SCHEDULE_INTERVAL_MS_MIN,
} from "@millrace/protocol";
import { Cron } from "croner";

/** Names that BullMQ knows beside those of cron. */
const cronNames: ReadonlyMap<string, string> = new Map([
  ["@secondly", "* * * * * *"],
  ["@minutely", "* * * * *"],
  ["@weekdays", "0 0 * * 1-5"],
  ["@weekends", "0 0 * * 0,6"],
]);

/** Time zones are slow and take much memory, and many schedules ask the same in one second. */
const nextRuns = new Map<string, number | undefined>();
const checkedZones = new Map<string, unknown>();
const REMEMBERED_MAX = 1_024;

function remembered<T>(known: Map<string, T>, key: string, compute: () => T): T {
  if (!known.has(key)) {
    if (known.size >= REMEMBERED_MAX) {
      known.clear();
    }
    known.set(key, compute());
  }
  return known.get(key) as T;
}

/** Returns the expression for `croner`, whose open range of weekdays would end before Sunday, 7. */
function expanded(cron: string): string {
  const fields = (cronNames.get(cron.trim().toLowerCase()) ?? cron).trim().split(/\s+/);
  const weekdayAt = Math.min(fields.length, 6) - 1;
  const withSunday = (field: string): string =>
    field.replace(/(?<=^|,)([1-6]|mon|tue|wed|thu|fri|sat)\//gi, "$1-7/");
  return fields.map((field, at) => (at === weekdayAt ? withSunday(field) : field)).join(" ");
}

/**
 * Returns the first run after `afterMs`; undefined if there is none.
 * @param runMs the time of any run, whose rhythm an interval keeps
 */
export function runAfter(
  { cron, everyMs, timeZone }: Recurrence,
  runMs: number,
  afterMs: number,
): number | undefined {
  if (cron === "") {
    return runMs + (Math.floor((afterMs - runMs) / everyMs) + 1) * everyMs;
  }
  // Runs begin at whole seconds.
  const key = JSON.stringify([Math.floor(afterMs / 1_000), timeZone, cron]);
  return remembered(nextRuns, key, () => {
    // Without a callback, `Cron` only calculates. Lists such as "30 2,14 * * *" are fixed times too.
    const options = {
      timezone: timeZone,
      fixedTimeRule: "no-wildcard",
      sloppyRanges: true,
    } as const;
    return new Cron(expanded(cron), options).nextRun(new Date(afterMs))?.getTime();
  });
}

/** Returns the first run after both the run at `lastMs` and `nowMs`; undefined if there is none. */
export const nextRunOf = (
  recurrence: Recurrence,
  lastMs: number,
  nowMs: number,
): number | undefined => runAfter(recurrence, lastMs, Math.max(lastMs, nowMs));

const invalid = (message: string): MillraceError => new MillraceError("INVALID_SCHEDULE", message);

/** Returns a new schedule's first run. @throws MillraceError `INVALID_SCHEDULE` */
export function firstRunOf(recurrence: Recurrence, nowMs: number): number {
  const { cron, everyMs, timeZone } = recurrence;
  if (cron === "" ? timeZone !== "" : everyMs !== 0) {
    throw invalid("a schedule has either cron with a timeZone, or everyMs");
  }
  if (cron !== "") {
    checkZone(timeZone);
    return firstMatchOf(recurrence, nowMs);
  }
  if (everyMs < SCHEDULE_INTERVAL_MS_MIN || everyMs > DELAY_MS_MAX) {
    throw invalid(
      `everyMs: expected ${SCHEDULE_INTERVAL_MS_MIN} ms to 366 days, got ${everyMs} ms`,
    );
  }
  return Math.ceil(nowMs) + everyMs;
}

/**
 * Refuses a valid recurrence that would not run when its author expects. Only a new or changed one
 * is checked: a program that upserts its stored schedule at each start must keep working.
 * @throws MillraceError `INVALID_SCHEDULE`
 */
export function refuseMisread({ cron, timeZone }: Recurrence): void {
  const doubt = zoneDoubt(timeZone);
  if (doubt?.kind === "misread") {
    throw invalid(`timeZone: ${doubt.text}`);
  }
  const fields = cron.trim().split(/\s+/);
  const subject = `the cron expression ${JSON.stringify(cron)} has six fields, so its first is the second`;
  if (fields.length === 6 && (fields[2] === "?" || fields[4] === "?")) {
    const five = fields.slice(0, 5).join(" ");
    throw invalid(
      `${subject}, but its "?" suggests the form of AWS EventBridge: write "${five}" without the year, and name weekdays (MON)`,
    );
  }
  if (fields.length === 6 && /\*\s+\//.test(cron)) {
    throw invalid(`${subject}: remove the space before "/", or write "*/" for a field of its own`);
  }
}

/** Returns the cause of an invalid expression where `croner` names another. */
function commonMistakeIn(cron: string): string | undefined {
  if (/[,/-]\s|\s[,-]/.test(cron)) {
    return 'a space ends a field, so write lists and ranges without any: "8,20", "1-5"';
  }
  const name =
    /(?<![@a-z])(?:mon|tue|wed|thu|fri|sat|sun|jan|feb|mar|apr|jun|jul|aug|sep|oct|nov|dec)[a-z]+/i.exec(
      cron,
    )?.[0];
  return name && `names have three letters, so write ${name.slice(0, 3)} for ${name}`;
}

function checkZone(timeZone: string): void {
  try {
    remembered(checkedZones, timeZone, () => new Intl.DateTimeFormat("en", { timeZone }).format(0));
  } catch {
    const got = JSON.stringify(timeZone);
    throw invalid(`timeZone: expected an IANA name such as "Europe/Berlin", got ${got}`);
  }
}

function firstMatchOf(recurrence: Recurrence, nowMs: number): number {
  const subject = `the cron expression ${JSON.stringify(recurrence.cron)}`;
  // `Cron` would take such a text for a date.
  if (recurrence.cron.includes(":")) {
    throw invalid(`${subject} is invalid: write "30 8 * * *" for 08:30 on every day`);
  }
  let firstMs: number | undefined;
  try {
    firstMs = nextRunOf(recurrence, nowMs, nowMs);
  } catch (error) {
    const cause = commonMistakeIn(recurrence.cron) ?? reasonOf(error).replace(/^Cron\w+: /, "");
    throw invalid(`${subject} is invalid: ${cause}`);
  }
  if (firstMs === undefined) {
    throw invalid(`${subject} matches no time in the future`);
  }
  return firstMs;
}
