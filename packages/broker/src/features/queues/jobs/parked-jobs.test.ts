import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { positionOf, windowOf } from "../storage/queue-progress.js";
import { truncateProgress } from "../storage/truncate-progress.js";
import { QueueWindow, UNFINISHED_MAX } from "./queue-window.js";

const clockAt = (nowMs, monotonicMs = nowMs) => ({
  nowMs: () => nowMs,
  monotonicMs: () => monotonicMs,
});
const one = (offset) => ({ first: offset, last: offset });
const delayed = (attempts, untilMs) => ({ attempts, interruptions: 0, holder: undefined, untilMs });
const whole = (window, clock) => ({ ...positionOf(window, clock), pages: window.parked.pages });

/** Even offsets wait until a million plus their offset, and odd ones are finished. */
function alternating(count) {
  const window = new QueueWindow(0);
  for (let offset = 0; offset < count; offset++) {
    window.set(one(offset), offset % 2 === 0 ? delayed(1 + (offset % 7), 1e6 + offset) : undefined);
    if (window.isFull) {
      window.park(0);
      window.parked.stored(window.parked.changes);
    }
  }
  return window;
}

describe("parked jobs", () => {
  it("begin only in a full window, so that other queues keep their format", () => {
    const window = alternating(2 * UNFINISHED_MAX - 2);
    window.park(0);
    expect(window.parked.count).toBe(0);
  });

  it("keep their attempts and due times for a leader with another clock", () => {
    const loaded = windowOf(whole(alternating(20_000), clockAt(0)), clockAt(1_000, 50_000));
    expect([loaded.start, loaded.next]).toEqual([0, 20_000]);
    expect(loaded.parked.count + loaded.releasedCount).toBe(10_000);
    expect(loaded.parked.find(300)).toMatchObject({ attempts: 7, untilMs: 1e6 + 300 + 49_000 });
    expect(loaded.parked.find(301)).toBeUndefined();
    expect(loaded.parked.countDue(1e6 + 49_000 + 998)).toBe(500);
  });

  it.each([
    ["no pages", () => undefined],
    ["a missing page", (pages) => pages.slice(1)],
    [
      "a page of another write",
      (pages) => pages.with(3, { ...pages[3], jobs: pages[3].jobs.slice(8) }),
    ],
  ])("are delivered again from the start with %s", (_, change) => {
    const position = whole(alternating(20_000), clockAt(0));
    const pages = change(position.pages);
    let warnings = 0;
    const loaded = windowOf({ ...position, pages }, clockAt(0), () => warnings++);
    expect([loaded.next, loaded.parked.count, warnings]).toEqual([0, 0, 1]);
    expect(loaded.parked.changes).toHaveLength(pages?.length ?? 0);
  });

  it("follow a log that loses its start or its end", () => {
    const window = alternating(20_000);
    const cut = windowOf(truncateProgress(whole(window, clockAt(0)), 1_001), clockAt(0));
    expect([cut.next, cut.parked.count, cut.releasedCount]).toEqual([1_001, 501, 0]);
    expect([window.dropBefore(1_001), window.start]).toEqual([501, 1_002]);
  });

  it("leave room in the 64 KiB of the largest progress", () => {
    const window = alternating(2 * UNFINISHED_MAX);
    while (!window.isFull) {
      window.set(one(window.next), { ...delayed(60_000, 2e9), interruptions: 23 });
      window.set({ first: window.next, last: window.next + 1e9 }, undefined);
      window.outcomes.fail({ first: window.next - 1e8, last: window.next - 1, attempts: 60_000 });
    }
    expect(positionOf(window, clockAt(1e12, 0)).progress.length).toBeLessThanOrEqual(65_536);
  });

  it.each([1, 2, 3])("match a model while writes fail and leaders change (seed %i)", (seed) => {
    let state = seed;
    const random = (below) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % below;
    };
    const END = 40_000;
    let window = new QueueWindow(0);
    /** The unfinished jobs that were delivered. */
    let model = new Map();
    let stored = { head: positionOf(window, clockAt(0)), model: new Map() };
    const pages = new Map();
    let mostParked = 0;
    for (let nowMs = 0; window.start < END; nowMs += 100) {
      for (let left = 1_000; left > 0; left--) {
        window.recall(nowMs);
        const offer = window.offer(nowMs, END, 2_000);
        if (offer === undefined) {
          break;
        }
        const known = model.get(offer.first) ?? { attempts: 0, untilMs: 0 };
        if (known.attempts !== offer.attempts || known.untilMs > nowMs) {
          throw new Error(`offset ${offer.first} is early, finished or miscounted`);
        }
        const next =
          random(2) === 0 ? delayed(known.attempts + 1, nowMs + random(6_000)) : undefined;
        window.set(one(offer.first), next);
        void (next === undefined ? model.delete(offer.first) : model.set(offer.first, next));
      }
      window.park(nowMs);
      const { changes } = window.parked;
      expect(changes.length).toBeLessThan(150);
      const fate = random(10);
      if (fate > 0) {
        stored = { head: positionOf(window, clockAt(nowMs)), model: new Map(model) };
        for (const page of changes) {
          void (page.jobs.length === 0 ? pages.delete(page.number) : pages.set(page.number, page));
        }
      }
      // With a fate of 1 the response is lost.
      window.parked.stored(fate > 1 ? changes : []);
      if (random(15) === 0) {
        window = windowOf({ ...stored.head, pages: [...pages.values()] }, clockAt(nowMs));
        model = new Map(stored.model);
      }
      expect(window.parked.count + window.releasedCount).toBe(model.size);
      expect(window.releasedCount).toBeLessThanOrEqual(UNFINISHED_MAX);
      mostParked = Math.max(mostParked, window.parked.count);
    }
    expect(mostParked).toBeGreaterThan(UNFINISHED_MAX);
  });
});

it("reads and writes the vector of a position with pages", () => {
  const file = new URL("../../../../../protocol/vectors/parked-jobs.json", import.meta.url);
  const { atMs, jobs, next, ...vector } = JSON.parse(readFileSync(file, "utf8")).position;
  const bytesOf = (hex) => new Uint8Array(Buffer.from(hex, "hex"));
  const hexOf = (bytes) => Buffer.from(bytes).toString("hex");
  const pages = vector.pages.map((page) => ({ ...page, jobs: bytesOf(page.jobs) }));
  const clock = clockAt(atMs, 0);
  const read = windowOf({ ...vector, progress: bytesOf(vector.progress), pages }, clock);
  expect([read.next, read.parked.count]).toEqual([next, jobs.length]);
  const written = new QueueWindow(vector.offset);
  for (const { attempts, delayMs, interruptions, offset } of jobs) {
    const state = { attempts, interruptions, holder: undefined, untilMs: delayMs };
    expect(read.parked.find(offset)).toMatchObject(state);
    while (written.next < offset) {
      written.set(one(written.next), undefined);
    }
    written.set(one(offset), state);
  }
  written.capacity = jobs.length;
  written.park(0);
  expect(hexOf(positionOf(written, clock).progress)).toBe(vector.progress);
  expect(written.parked.pages.map((page) => hexOf(page.jobs))).toEqual(
    vector.pages.map((page) => page.jobs),
  );
});
