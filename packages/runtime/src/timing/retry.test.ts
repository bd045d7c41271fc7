import { expect, it } from "vitest";
import { silentLogger } from "../logger.js";
import { retry, stallReport } from "./retry.js";
import { StallMonitor } from "./stall-monitor.js";

/** A loop whose sleeps take no real time, and whose first `failureCount` attempts fail. */
function scene(failureCount: number) {
  let nowMs = 0;
  const pauses: number[] = [];
  const reports: (number | "resolved")[] = [];
  const attempts = { count: 0 };
  const clock = {
    monotonicMs: () => nowMs,
    sleep: async (delayMs: number) => {
      pauses.push(delayMs);
      nowMs += delayMs;
    },
  };
  const report = {
    retrying: (_error: unknown, forMs: number) => void reports.push(forMs),
    resolved: () => void reports.push("resolved"),
  };
  const attempt = async () => {
    if (++attempts.count <= failureCount) {
      throw new Error(`failure ${attempts.count}`);
    }
    return "done";
  };
  return { attempt, attempts, clock, pauses, report, reports };
}

it("reports each failure with its age, and then the success", async () => {
  const { attempt, attempts, clock, report, reports } = scene(3);
  const result = retry({ clock, report }, attempt);
  expect(attempts.count).toBe(1);
  expect(await result).toBe("done");
  expect(reports).toEqual([0, 200, 400, "resolved"]);
});

it("throws the first error after its limit", async () => {
  const { attempt, clock } = scene(10);
  await expect(retry({ clock, limitMs: 500 }, attempt)).rejects.toThrow("failure 4");
});

it("pauses by its own wait, and goes on when that rejects", async () => {
  const { attempt, clock, pauses, report } = scene(2);
  const waits: number[] = [];
  const wait = (delayMs: number) => Promise.reject(waits.push(delayMs));
  expect(await retry({ clock, report, wait }, attempt)).toBe("done");
  expect({ pauses, waits }).toEqual({ pauses: [], waits: [200, 200] });
});

it("takes its pauses from a backoff", async () => {
  const { attempt, clock, pauses, report } = scene(3);
  await retry({ clock, report, pause: { delayMs: (count) => 10 * 2 ** count } }, attempt);
  expect(pauses).toEqual([10, 20, 40]);
});

it("throws an error that is not retriable, without reporting it", async () => {
  const { attempt, attempts, clock, report, reports } = scene(3);
  const isRetriable = () => attempts.count < 2;
  await expect(retry({ clock, report, isRetriable }, attempt)).rejects.toThrow("failure 2");
  expect(reports).toEqual([0]);
});

it.each([0, 2])("resolves with undefined when it is over after %i attempts", async (count) => {
  const { attempt, attempts, clock, report, reports } = scene(3);
  const isOver = () => attempts.count === count;
  expect(await retry({ clock, report, isOver }, attempt)).toBeUndefined();
  expect(attempts.count).toBe(count);
  expect(reports).toEqual(count === 0 ? [] : [0]);
});

it("rejects with the reason of a signal that aborts during the pause", async () => {
  const { attempt, attempts, clock, report } = scene(3);
  const controller = new AbortController();
  const sleep = async (_delayMs: number, signal: unknown) => {
    expect(signal).toBe(controller.signal);
    controller.abort("closing");
    throw new Error("aborted");
  };
  const options = { clock: { ...clock, sleep }, report, signal: controller.signal };
  await expect(retry(options, attempt)).rejects.toBe("closing");
  expect(attempts.count).toBe(1);
});

it("shows a node's lasting failure as a stall until an attempt succeeds", async () => {
  const { attempt, clock } = scene(5);
  const stalls = new StallMonitor({ clock, logger: silentLogger });
  const causes: (string | undefined)[] = [];
  const report = stallReport(stalls, { operation: "writing" });
  await retry({ clock, report, pause: 1_000 }, () => {
    causes.push(stalls.list()[0]?.cause);
    return attempt();
  });
  expect(causes.slice(3)).toEqual([undefined, "failure 4", "failure 5"]);
  expect(stalls.list()).toEqual([]);
});
