import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { keyHashOf } from "../next-job/key-limit.js";
import { positionOf, windowOf } from "../storage/queue-progress.js";
import { truncateProgress } from "../storage/truncate-progress.js";
import { QueueWindow } from "./queue-window.js";
import { RemovedJobs } from "./removed-jobs.js";

const clock = { nowMs: () => 1_700_000_000_000, monotonicMs: () => 0 };
const encoder = new TextEncoder();
const one = (offset) => ({ first: offset, last: offset });
const record = (offset, value = "job") => ({
  offset,
  timestamp: 5,
  key: null,
  value: encoder.encode(value),
});
const whole = (window) => ({
  ...positionOf(window, clock),
  pages: [...window.parked.pages, ...window.removed.pages],
});

/** Offsets 0 to 9 were cleared, and 20 has a pending removal. */
function withRemovals() {
  const window = new QueueWindow(0);
  window.set({ first: 0, last: 9 }, undefined);
  window.removed.addFinished([{ first: 0, last: 9 }]);
  window.removed.addPending(record(20));
  return window;
}

describe("a pending removal", () => {
  it.each([
    ["value", record(20, "other")],
    ["timestamp", { ...record(20), timestamp: 6 }],
    ["key", { ...record(20), key: encoder.encode("k") }],
  ])("is dropped when its offset has a record with another %s", (_, other) => {
    const { removed } = windowOf(whole(withRemovals()), clock);
    expect(removed.isPendingFor(record(20))).toBe(true);
    expect(removed.isPendingFor(other)).toBe(false);
    expect([removed.has(20), removed.has(9), removed.pending.size]).toEqual([false, true, 0]);
  });

  it("ends with a log that loses its offset", () => {
    const { removed } = windowOf(truncateProgress(whole(withRemovals()), 15), clock);
    expect([removed.has(9), removed.has(20)]).toEqual([true, false]);
  });

  it("does not count among the jobs that retention has deleted", () => {
    const window = withRemovals();
    expect(window.dropBefore(30)).toBe(19);
    window.dropBefore(30);
    expect(window.removed.isEmpty).toBe(true);
  });
});

describe("the list of removed jobs", () => {
  it("makes outcomes unknown if its pages are missing, so that no removed job reads as done", () => {
    const window = windowOf({ ...whole(withRemovals()), pages: [] }, clock);
    expect([window.next, window.outcomes.of(3)]).toEqual([10, "unknown"]);
  });

  it("forgets its oldest entries at the bound, but no pending one", () => {
    const removed = new RemovedJobs();
    removed.addPending(record(2 ** 52));
    let forgottenTo = 0;
    for (let from = 0; from < 200_000; from += 2_000) {
      removed.addFinished(Array.from({ length: 1_000 }, (_, index) => one(from + 2 * index)));
      forgottenTo = Math.max(forgottenTo, removed.trim());
    }
    expect(removed.pages).toHaveLength(512);
    const loaded = new RemovedJobs(removed.pages, (offset) => offset >= 200_000);
    expect([loaded.has(forgottenTo - 1), loaded.has(forgottenTo + 1)]).toEqual([false, true]);
    expect([...loaded.pending.keys()]).toEqual([2 ** 52]);
  });
});

it("reads and writes the vector of a position with removed jobs and jobs that are held back", () => {
  const file = new URL("../../../../../protocol/vectors/removed-jobs.json", import.meta.url);
  const { position } = JSON.parse(readFileSync(file, "utf8"));
  const hexOf = (bytes) => Buffer.from(bytes).toString("hex");
  const bytesOf = (hex) => new Uint8Array(Buffer.from(hex, "hex"));
  const subqueue = keyHashOf(encoder.encode("acme"));
  const written = withRemovals();
  written.set(one(10), undefined);
  written.parked.holdBack([{ offset: 10, attempts: 3, interruptions: 4, subqueue }], 0);
  const { offset, pages, progress } = whole(written);
  const hexPages = pages.map(({ jobs, number }) => ({ number, jobs: hexOf(jobs) }));
  expect({ offset, progress: hexOf(progress), pages: hexPages }).toEqual(position);

  const stored = position.pages.map(({ jobs, number }) => ({ number, jobs: bytesOf(jobs) }));
  const read = windowOf({ offset, progress: bytesOf(position.progress), pages: stored }, clock);
  expect(read.parked.takeHeldBack(subqueue, 5)).toMatchObject([
    { first: 10, attempts: 3, interruptions: 4 },
  ]);
  expect([read.removed.has(9), read.removed.isPendingFor(record(20))]).toEqual([true, true]);
});
