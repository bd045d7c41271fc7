import { expect, it } from "vitest";
import { DAY_MS, LocalDays } from "./local-days.js";

it.each([
  ["Europe/Berlin", "2026-03-29T00:00+01:00", "2026-03-30T00:00+02:00"],
  ["Europe/Berlin", "2026-10-25T00:00+02:00", "2026-10-26T00:00+01:00"],
  ["Australia/Lord_Howe", "2024-10-06T00:00+10:30", "2024-10-07T00:00+11:00"],
  // Midnight is skipped, and then there is one twice.
  ["America/Havana", "2024-03-10T01:00-04:00", "2024-03-11T00:00-04:00"],
  ["America/Havana", "2024-11-03T00:00-04:00", "2024-11-04T00:00-05:00"],
  // Samoa had no 30 December.
  ["Pacific/Apia", "2011-12-29T00:00-10:00", "2011-12-31T00:00+14:00"],
  ["Pacific/Apia", "2011-12-31T00:00+14:00", "2012-01-01T00:00+14:00"],
  ["Asia/Tokyo", "1970-01-01T00:00+09:00", "1970-01-02T00:00+09:00"],
])("finds the day of %s from %s", (zone, from, to) => {
  const [start, end] = [Date.parse(from), Date.parse(to)];
  const days = new LocalDays(zone);
  expect([days.around(start), days.around(end - 1)]).toEqual([
    [start, end],
    [start, end],
  ]);
});

it.each(["America/Santiago", "America/St_Johns", "Asia/Kathmandu", "Pacific/Kiritimati"])(
  "covers a year of %s with one day for each date",
  (timeZone) => {
    const days = new LocalDays(timeZone);
    const { format } = new Intl.DateTimeFormat("en", { timeZone });
    let [, start] = days.around(Date.UTC(2024, 0, 1));
    for (let count = 0; count < 366; count++) {
      const [from, end] = days.around(start);
      expect([from, format(end - 1)]).toEqual([start, format(start)]);
      expect(format(end)).not.toBe(format(start));
      expect(Math.abs(end - start - DAY_MS)).toBeLessThanOrEqual(3_600_000);
      start = end;
    }
  },
);
