import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { positionOf, windowOf } from "../storage/queue-progress.js";
import { truncateProgress } from "../storage/truncate-progress.js";
import { FailurePages } from "./failure-pages.js";
import { QueueWindow } from "./queue-window.js";

const clock = { nowMs: () => 0, monotonicMs: () => 0 };
const END = 3_000;
const failed = new Set(Array.from({ length: 900 }, (_, index) => (index * 377) % END));
const one = (offset) => ({ first: offset, last: offset, attempts: 1 + (offset % 3) });

function stored() {
  const window = new QueueWindow(0);
  const { outcomes } = window;
  window.set({ first: 0, last: END - 1 }, undefined);
  for (const offset of failed) {
    outcomes.fail(one(offset));
    if (outcomes.needsPages) {
      outcomes.pages.begin(outcomes.from, outcomes.failed);
    }
  }
  return { ...positionOf(window, clock), pages: outcomes.pages.changes };
}

/** Asserts that no outcome is wrong, and returns the number of unknown ones. */
function countUnknown(outcomes, end = END) {
  const known = [...Array(end).keys()].filter((offset) => outcomes.of(offset) !== "unknown");
  expect(known.map((offset) => outcomes.of(offset).attempts ?? 0)).toEqual(
    known.map((offset) => (failed.has(offset) ? one(offset).attempts : 0)),
  );
  return end - known.length;
}

it("stores every outcome, in whatever order the jobs fail", () => {
  expect(countUnknown(windowOf(stored(), clock).outcomes)).toBe(0);
});

it("keeps the outcomes before the end of a shorter log, and none behind it", () => {
  const { outcomes } = windowOf(truncateProgress(stored(), 700), clock);
  expect(countUnknown(outcomes, 700)).toBe(0);
  expect(outcomes.pages.of(754)).toBe("done");
});

it("falls back to the last 128 runs if a page is missing", () => {
  const position = stored();
  for (const damaged of [
    { ...position, pages: undefined },
    { ...position, pages: position.pages.slice(1) },
  ]) {
    const { outcomes } = windowOf(damaged, clock);
    expect(countUnknown(outcomes)).toBe(outcomes.from);
    expect(outcomes.pages.pages).toEqual([]);
  }
});

it("makes the oldest outcomes unknown at its bound", () => {
  const { outcomes } = windowOf(stored(), clock);
  outcomes.pages.trim(2_500);
  expect(countUnknown(outcomes)).toBe(3 * 512);
});

it("begins with no more pages than one write holds", () => {
  const pages = new FailurePages();
  pages.begin(
    0,
    Array.from({ length: 200 }, (_, index) => one(1_000 * index)),
  );
  expect(pages.changes).toHaveLength(128);
  expect([71_000, 71_001, 72_000].map((at) => pages.of(at))).toEqual([
    "unknown",
    "done",
    one(72_000),
  ]);
});

it("writes the vector", () => {
  const file = new URL("../../../../../protocol/vectors/failed-jobs.json", import.meta.url);
  const vector = JSON.parse(readFileSync(file, "utf8"));
  const pages = new FailurePages();
  pages.begin(0, vector.runs);
  expect(
    pages.pages.map(({ jobs, number }) => ({ number, jobs: Buffer.from(jobs).toString("hex") })),
  ).toEqual(vector.pages);
});
