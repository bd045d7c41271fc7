import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { formatMoment } from "./calendar-time.js";
import { parseDuration } from "./duration.js";
import { parseMoment, parseStartPosition } from "./start-position.js";

const now = Date.parse("2026-04-10T13:00:00Z");
const because = (reason: string) => expect.objectContaining({ name: "InputError", reason });

beforeEach(() => {
  vi.stubEnv("TZ", "Europe/Berlin");
});
afterEach(() => {
  vi.unstubAllEnvs();
});

describe("durations", () => {
  it.each([
    ["250", 250],
    ["1_000ms", 1_000],
    ["1.5s", 1_500],
    ["2H", 7_200_000],
    ["90 min", 5_400_000],
    ["1h30m", 5_400_000],
    ["1 hour 30 minutes", 5_400_000],
    ["PT1H30M", 5_400_000],
    ["P7D", 604_800_000],
    [" 1w ", 604_800_000],
  ])("reads %j", (text, milliseconds) => {
    expect(parseDuration(text)).toBe(milliseconds);
  });

  it.each([
    ["1M", "ambiguous"],
    ["2 months", "ambiguous"],
    ["1y", "ambiguous"],
    ["99999999999999w", "impossible"],
    ...["", "P", "P1M", "-1s", "1,5h", "1h30", "30m1h", "1x"].map((text) => [text, "malformed"]),
  ])("refuses %j as %s", (text, reason) => {
    expect(() => parseDuration(text)).toThrow(because(reason));
  });
});

describe("moments", () => {
  it.each([
    ["2026-03-02", "2026-03-01T23:00Z"],
    ["2026-03-02 00:00", "2026-03-01T23:00Z"],
    ["2026-03-02 UTC", "2026-03-02T00:00Z"],
    ["2026-03-02 9:00", "2026-03-02T08:00Z"],
    ["2026-03-02T24:00Z", "2026-03-03T00:00Z"],
    ["2026-03-02T09:00:00.123456Z", "2026-03-02T09:00:00.123Z"],
    ["2026-03-02 09:00:00,5", "2026-03-02T08:00:00.500Z"],
    ["2026-03-02 09:00:00 UTC", "2026-03-02T09:00Z"],
    ["2026-03-02 09:00:00+01", "2026-03-02T08:00Z"],
    ["2026-03-02 09:00:00 +0100", "2026-03-02T08:00Z"],
    ["2026-03-02T09:00-03:30", "2026-03-02T12:30Z"],
    ["25.03.2026", "2026-03-24T23:00Z"],
    ["3/25/2026, 2:00:00\u202fPM", "2026-03-25T13:00Z"],
    ["March 5, 2026", "2026-03-04T23:00Z"],
    ["Mon, 02 Mar 2026 09:00:00 GMT", "2026-03-02T09:00Z"],
    ["Mon Mar 2 09:00:00 2026 -0800", "2026-03-02T17:00Z"],
    ["Mon Mar  2 09:00:00 UTC 2026", "2026-03-02T09:00Z"],
    ["Mon Mar 02 2026 09:00:00 GMT+0200 (Eastern European Time)", "2026-03-02T07:00Z"],
    ["14:00", "2026-04-10T12:00Z"],
    ["yesterday", "2026-04-08T22:00Z"],
    ["yesterday 16:00", "2026-04-09T14:00Z"],
    ["now", "2026-04-10T13:00Z"],
    ["1w", "2026-04-03T13:00Z"],
    ["2 hours ago", "2026-04-10T11:00Z"],
    ["1772409600", "2026-03-02T00:00Z"],
    ["1772409600000", "2026-03-02T00:00Z"],
    ["timestamp:1772409600", "2026-03-02T00:00Z"],
    ["timestamp:1772409600ms", "1970-01-21T12:20:09.600Z"],
    ["timestamp:1000", "1970-01-01T00:00:01Z"],
    ["timestamp:2026-03-02T09:00Z", "2026-03-02T09:00Z"],
    ["1970-01-01", "1970-01-01T00:00Z"],
  ])("reads %j", (text, moment) => {
    expect(parseMoment(text, now)).toBe(Date.parse(moment));
  });

  it.each([
    ...["05.03.2026", "03/05/2026", "100", "20260302", "1M", "16:00", "2026-10-25 02:30"].map(
      (text) => [text, "ambiguous"],
    ),
    ["2026-03-02 09:00 CST", "ambiguous"],
    ...["2026-06-31", "2026-02-30", "2026-13-01", "2026-03-02 25:00", "2026-03-29 02:30"].map(
      (text) => [text, "impossible"],
    ),
    ["0100-01-01", "impossible"],
    ["timestamp:1772409600000000", "impossible"],
    ...["", "soon", "timestamp:", "5.3.26", "2026-03"].map((text) => [text, "malformed"]),
  ])("refuses %j as %s", (text, reason) => {
    expect(() => parseMoment(text, now)).toThrow(because(reason));
  });

  it.each([
    ["Europe/Berlin", "2026-04-10 15:00:00 +02:00"],
    ["America/St_Johns", "2026-04-10 10:30:00 -02:30"],
    ["UTC", "2026-04-10 13:00:00 UTC"],
  ])("formats a moment in %s, in a form that it reads", (zone, text) => {
    vi.stubEnv("TZ", zone);
    expect(formatMoment(now)).toBe(text);
    expect(parseMoment(formatMoment(now + 7), now)).toBe(now + 7);
  });
});

describe("start positions", () => {
  it("reads every form", () => {
    const texts = ["earliest", "Latest", "offset:42", "last:10", "10m"];
    expect(texts.map((text) => parseStartPosition(text, now))).toEqual([
      "earliest",
      "latest",
      { offset: 42 },
      { last: 10 },
      { timestamp: now - 600_000 },
    ]);
  });

  it.each(["beginning", "offset:", "offset: ", "offset:-1", "last:1.5"])("refuses %j", (text) => {
    expect(() => parseStartPosition(text, now)).toThrow(because("malformed"));
  });
});

it.each([
  "Mon 09:00",
  "Tue, 02 Mar 2026 09:00 GMT",
  "2026-03-02 09:00Z +02:00",
  "20260302090000",
  "2026030209",
])("refuses %s on a Friday, because it has two readings", (text) => {
  expect(() => parseMoment(text, Date.UTC(2026, 11, 25, 12))).toThrow(
    expect.objectContaining({ reason: "ambiguous" }),
  );
});
