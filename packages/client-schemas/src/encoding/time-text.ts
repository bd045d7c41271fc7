// Reads the dates and times of RFC 3339, to the nanosecond and from before 1970.

export interface Moment {
  /** Since 1970. A time without a zone counts as UTC. */
  readonly seconds: number;
  readonly nanos: number;
  readonly hasZone: boolean;
}

/** Databases and spreadsheets also write a space for the T, and omit seconds or a zone's minutes. */
const MOMENT =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:\.(\d{1,9}))?)? ?(Z|UTC|([+-]\d\d)(?::?(\d\d))?)?$/i;

/** Converts the digits behind the point of a number of seconds. */
export const nanosOf = (fraction = ""): number => Number(fraction.padEnd(9, "0"));

/** Returns undefined for any other text, and for a day or a time that does not exist. */
export function momentOf(text: string): Moment | undefined {
  const [, day, minute, second = ":00", fraction, zone, hours = "+00", minutes = "00"] =
    MOMENT.exec(text) ?? [];
  const local = `${day}T${minute}${second}`;
  const ms = Date.parse(`${local}${hours}:${minutes}`);
  // `Date` turns February 30 into a day of March.
  return day === undefined || Number.isNaN(ms) || !new Date(`${local}Z`).toJSON().startsWith(local)
    ? undefined
    : { seconds: ms / 1000, nanos: nanosOf(fraction), hasZone: zone !== undefined };
}
