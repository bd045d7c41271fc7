import { expect, it } from "vitest";
import { silentLogger } from "../logger.js";
import { StallMonitor } from "./stall-monitor.js";

function scene() {
  const time = { nowMs: 0 };
  const warnings: unknown[] = [];
  const monitor = new StallMonitor({
    clock: { monotonicMs: () => time.nowMs },
    logger: { ...silentLogger, warn: (fields) => void warnings.push(fields) },
  });
  const failFor = (seconds: number, subjects = ["a-0"]) => {
    for (let second = 0; second < seconds; second++) {
      time.nowMs += 1000;
      for (const subject of subjects) {
        monitor.retrying({ operation: "copying", subject }, new Error("no room"));
      }
    }
  };
  return { time, warnings, monitor, failFor };
}

it("ignores a failure that passes within the grace period", () => {
  const { monitor, warnings, failFor, time } = scene();
  failFor(2);
  time.nowMs += 5000;
  expect(monitor.list()).toEqual([]);
  expect(warnings).toEqual([]);
});

it("lists a lasting failure with its cause until the work succeeds", () => {
  const { monitor, failFor } = scene();
  failFor(5);
  expect(monitor.list()).toEqual([
    { operation: "copying", subjects: ["a-0"], count: 1, cause: "no room", durationMs: 4000 },
  ]);
  monitor.resolved({ operation: "copying", subject: "a-0" });
  expect(monitor.list()).toEqual([]);
});

it("logs once a minute for an operation, however many subjects fail", () => {
  const { monitor, warnings, failFor } = scene();
  failFor(
    100,
    Array.from({ length: 50 }, (_, partition) => `a-${partition}`),
  );
  expect(warnings).toMatchObject([{ cause: "no room" }, { cause: "no room", count: 50 }]);
  expect(monitor.list()).toMatchObject([{ subjects: ["a-0", "a-1", "a-2"], count: 50 }]);
});

it("forgets a loop that has ended, and keeps blocked work", () => {
  const { monitor, failFor, time } = scene();
  failFor(5);
  monitor.blocked({ operation: "loading" }, "corrupt");
  time.nowMs += 3_600_000;
  expect(monitor.list()).toMatchObject([{ operation: "loading", subjects: [], cause: "corrupt" }]);
  failFor(1);
  expect(monitor.list()).toHaveLength(1);
});
