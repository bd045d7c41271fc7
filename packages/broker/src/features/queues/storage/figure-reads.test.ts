import { expect, it } from "vitest";
import { FigureReads } from "./figure-reads.js";

/** Each read takes 10 ms of the clock. */
function scene(waitMs: number) {
  const seen = { nowMs: 0, running: 0, most: 0, count: 0 };
  const reads = new FigureReads({ monotonicMs: () => seen.nowMs }, waitMs);
  const get = (key: number) =>
    reads.get(`${key}`, async () => {
      seen.count++;
      seen.most = Math.max(seen.most, ++seen.running);
      await Promise.resolve();
      seen.running--;
      seen.nowMs += 10;
      return key;
    });
  return { get, seen };
}

it("makes four reads at once, and equal ones once", async () => {
  const { get, seen } = scene(60_000);
  const keys = Array.from({ length: 8_000 }, (_, at) => at % 100);
  expect(await Promise.all(keys.map(get))).toEqual(keys);
  expect(seen).toMatchObject({ most: 4, count: 100 });
});

it("cancels reads that waited too long, and serves later ones", async () => {
  const { get, seen } = scene(100);
  const results = await Promise.allSettled(Array.from({ length: 1_000 }, (_, at) => get(at)));
  expect(seen.count).toBeLessThan(20);
  expect(results.at(-1)).toMatchObject({ reason: { code: "REQUEST_TIMED_OUT" } });
  expect(await get(999)).toBe(999);
});
