import { encodeCbor, queueProgress } from "@millrace/protocol";
import { expect, it } from "vitest";
import { positionOf, windowOf } from "../storage/queue-progress.js";
import { truncateProgress } from "../storage/truncate-progress.js";
import { QueueWindow } from "./queue-window.js";

const clock = { nowMs: () => 0, monotonicMs: () => 0 };

/** Returns the stored position after 1,000 finished records. */
function finished(failed: readonly number[]) {
  const window = new QueueWindow(0);
  window.set({ first: 0, last: 999 }, undefined);
  for (const offset of failed) {
    window.outcomes.fail({ first: offset, last: offset, attempts: 2 });
  }
  return positionOf(window, clock);
}

it("makes the oldest outcomes unknown, and never wrong, when failures come in any order", () => {
  const failed = Array.from({ length: 400 }, (_, index) => (index * 377) % 1_000);
  const { outcomes } = windowOf(finished(failed), clock);
  expect(outcomes.from).toBeGreaterThan(0);
  expect(outcomes.from).toBeLessThan(800);
  for (let offset = 0; offset < 1_000; offset++) {
    const known = failed.includes(offset) ? expect.objectContaining({ attempts: 2 }) : "done";
    expect(outcomes.of(offset)).toEqual(offset < outcomes.from ? "unknown" : known);
  }
});

it("keeps the outcomes before the end of a shorter log", () => {
  const { next, outcomes } = windowOf(truncateProgress(finished([5, 3, 4, 9]), 5), clock);
  expect([next, outcomes.from, outcomes.failed]).toEqual([
    5,
    0,
    [{ first: 3, last: 4, attempts: 2 }],
  ]);
});

it("knows no outcome of the records that an earlier release finished", () => {
  const tried = [{ length: 1, attempts: 1, delayMs: 0, interruptions: 0 }];
  const progress = encodeCbor({ done: [{ open: 1, done: 5 }], tried, atMs: 0 }, queueProgress);
  expect(windowOf({ offset: 10, progress }, clock).outcomes.of(15)).toBe("unknown");
  expect(windowOf({ offset: 10, progress: null }, clock).outcomes.of(9)).toBe("unknown");
});
