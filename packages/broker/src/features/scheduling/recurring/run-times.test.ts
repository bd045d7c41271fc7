import * as fc from "fast-check";
import { expect, it } from "vitest";
import { firstRunOf, nextRunOf } from "./recurrence.js";
import { afterRun, firstTimes, rewound } from "./run-times.js";

const START_MS = Date.UTC(2027, 0, 4);
const cron = (text) => ({ cron: text, timeZone: "UTC", everyMs: 0 });

it("repeats no run, however the clock jumps", async () => {
  const recurrence = { cron: "", timeZone: "", everyMs: 7_000 };
  const step = fc.oneof(fc.integer({ min: 0, max: 9_000 }), fc.integer({ min: -1e6, max: 1e6 }));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 200 }), (steps) => {
      let nowMs = START_MS;
      let times = firstTimes(firstRunOf(recurrence, nowMs), nowMs);
      const runs = [];
      for (const stepMs of steps) {
        nowMs += stepMs;
        times = (stepMs < 0 && rewound(recurrence, times, nowMs)) || times;
        while (times.dueAtMs <= nowMs) {
          runs.push(times.dueAtMs);
          times = afterRun(recurrence, times, nowMs);
        }
      }
      expect(new Set(runs).size).toBe(runs.length);
    }),
  );
});

it("keeps a daily run that a wrong clock has brought forward from coming again", () => {
  const daily = cron("0 8 * * *");
  const times = firstTimes(firstRunOf(daily, START_MS), START_MS);
  const next = afterRun(daily, times, START_MS + 11 * 3_600_000);
  expect(next.dueAtMs).toBe(times.dueAtMs + 86_400_000);
  expect(rewound(daily, next, START_MS)).toBeUndefined();
});

it.each([
  ["0 0 * * 1/2", [0, 1, 3, 5]],
  ["0 0 0 * * 2/5,4", [0, 2, 4]],
  ["0 0 * * FRI/2", [0, 5]],
  ["0 0 * * mon/2", [0, 1, 3, 5]],
  ["0 0 * * 0/3", [0, 3, 6]],
  ["@weekdays", [1, 2, 3, 4, 5]],
  ["@Weekends", [0, 6]],
])("runs %s on the days on which BullMQ does", (text, days) => {
  const found = new Set();
  for (let count = 0, at = START_MS; count < 14; count++) {
    at = nextRunOf(cron(text), at, at);
    found.add(new Date(at).getUTCDay());
  }
  expect([...found].sort()).toEqual(days);
});
