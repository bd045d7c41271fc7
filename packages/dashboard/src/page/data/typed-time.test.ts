import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { typedMoment } from "./typed-time.js";

const nowMs = Date.parse("2026-03-10T20:00:00Z");

beforeAll(() => vi.stubEnv("TZ", "America/Los_Angeles"));
afterAll(() => vi.unstubAllEnvs());

test.each([
  ["2026-03-02 09:00", "2026-03-02T09:00:00Z"],
  ["2026-03-02T09:00:00", "2026-03-02T09:00:00Z"],
  ["25.03.2026", "2026-03-25T00:00:00Z"],
  ["14:00", "2026-03-10T14:00:00Z"],
  ["yesterday", "2026-03-09T00:00:00Z"],
  ["2026-03-02 09:00 +01:00", "2026-03-02T08:00:00Z"],
  ["2026-03-02 09:00:00.000 UTC+01:00", "2026-03-02T08:00:00Z"],
  ["90 min", "2026-03-10T18:30:00Z"],
  ["1772409600000", "2026-03-02T00:00:00Z"],
])("a page that shows UTC reads %s as %s", (text, expected) => {
  expect(typedMoment(text, true, nowMs)).toBe(Date.parse(expected));
});

test("a page that shows local time reads local time", () => {
  expect(typedMoment("2026-03-02 09:00", false, nowMs)).toBe(new Date(2026, 2, 2, 9).getTime());
});

test.each(["05.03.2026", "100", "2026-06-31", "soon"])("%s is refused", (text) => {
  expect(() => typedMoment(text, true, nowMs)).toThrow(
    expect.objectContaining({ name: "InputError" }),
  );
});
