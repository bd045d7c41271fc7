import { describe, expect, it } from "vitest";
import { pageWith } from "../jobs/job-page.js";
import { ParkedJobs } from "../jobs/parked-jobs.js";
import { QueueWindow, UNFINISHED_MAX } from "../jobs/queue-window.js";
import { loadWindow, positionOf, windowOf } from "./queue-progress.js";

const clockAt = (nowMs: number, monotonicMs: number) => ({
  nowMs: () => nowMs,
  monotonicMs: () => monotonicMs,
});
const one = (offset: number) => ({ first: offset, last: offset });

describe("a queue's stored progress", () => {
  it("keeps gaps, attempts and delays, and forgets locks", () => {
    const window = new QueueWindow<string>(10);
    window.set(
      { first: 10, last: 19 },
      { attempts: 1, interruptions: 0, holder: "a", untilMs: 30_000 },
    );
    window.set({ first: 12, last: 15 }, undefined);
    window.set(one(16), { attempts: 3, interruptions: 0, holder: undefined, untilMs: 5_000 });
    window.set({ first: 18, last: 19 }, undefined);
    // The next leader loads it a second later.
    const loaded = windowOf(positionOf(window, clockAt(1e12, 0)), clockAt(1e12 + 1_000, 100_000));
    expect([loaded.start, loaded.next, loaded.lockedCount]).toEqual([10, 20, 0]);
    expect(
      loaded.ranges.map(({ attempts, first, last, untilMs }) => [first, last, attempts, untilMs]),
    ).toEqual([
      [10, 11, 1, 99_000],
      [16, 16, 3, 104_000],
      [17, 17, 1, 99_000],
    ]);
  });

  it("lets other work run while it loads many pages, in any order", async () => {
    const pages = Array.from({ length: 100 }, (_, number) =>
      pageWith(number, [{ offset: 256 * number, attempts: 1, interruptions: 0, dueMs: 1e6 }]),
    );
    const window = new QueueWindow<string>(25_600, [], undefined, new ParkedJobs(pages));
    const position = { ...positionOf(window, clockAt(1e12, 0)), pages: pages.toReversed() };
    let [readings, turns] = [0, 0];
    const defer = (goOn) => setImmediate(goOn, turns++);
    const clock = { nowMs: () => 1e12, monotonicMs: () => readings++, defer };
    const { parked } = await loadWindow(position, clock);
    expect([parked.count, parked.first]).toEqual([100, 0]);
    expect(turns).toBeGreaterThan(5);
  });

  it("fits 64 KiB when every record has its own range, a long gap, many attempts and a long delay", () => {
    const window = new QueueWindow<string>(0);
    for (let count = 0; count < UNFINISHED_MAX; count++) {
      window.set(one(window.next), {
        attempts: 60_000,
        interruptions: 23,
        holder: undefined,
        untilMs: 2e9,
      });
      window.set({ first: window.next, last: window.next + 1e9 }, undefined);
      window.outcomes.fail({ first: window.next - 1e8, last: window.next - 1, attempts: 60_000 });
    }
    expect(window.offer(0, Number.MAX_SAFE_INTEGER, 2_000)).toBeUndefined();
    expect(positionOf(window, clockAt(1e12, 0)).progress?.length).toBeLessThanOrEqual(65_536);
  });

  it("counts what the log has deleted, and spares locked records", () => {
    const window = new QueueWindow<string>(0);
    window.set(one(0), { attempts: 1, interruptions: 0, holder: "a", untilMs: 1 });
    window.set(one(1), { attempts: 1, interruptions: 0, holder: undefined, untilMs: 0 });
    expect(window.dropBefore(5)).toBe(4);
    expect([window.lockedCount, window.offer(0, 9, 10)?.first]).toEqual([1, 5]);
  });
});
