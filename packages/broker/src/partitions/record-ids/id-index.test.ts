import fc from "fast-check";
import { expect, it } from "vitest";
import { IdIndex } from "./id-index.js";

it("finds the same offsets as a list, through growth and expiry", () => {
  const step = fc.record({ count: fc.nat(150), keptMs: fc.nat(8) });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const index = new IdIndex(0);
      // Some hashes differ only in their high bits.
      const hashOf = (offset: number): number => (offset % 7) * 2 ** 40 + (offset % 5);
      let entries: { offset: number; timeMs: number }[] = [];
      let next = 2 ** 40;
      for (const [timeMs, { count, keptMs }] of steps.entries()) {
        for (const end = next + count; next < end; next++) {
          index.add(hashOf(next), next, timeMs);
          entries.unshift({ offset: next, timeMs });
        }
        index.expire(timeMs + 1 - keptMs);
        entries = entries.filter((entry) => entry.timeMs > timeMs - keptMs);
        const offsets = entries.map(({ offset }) => offset);
        expect(index.size).toBe(entries.length);
        expect(index.offsetsOf(hashOf(count))).toEqual(
          offsets.filter((offset) => hashOf(offset) === hashOf(count)),
        );
      }
    }),
  );
});

it("takes at most 32 MB for a million ids, and frees them", () => {
  const index = new IdIndex(10);
  for (let offset = 0; offset < 1_000_000; offset++) {
    index.add(offset * 2_654_435_761, offset, 0);
  }
  expect(index.sizeBytes).toBeLessThanOrEqual(32_000_000);
  index.expire(11);
  expect([index.size, index.sizeBytes, index.offsetsOf(0)]).toEqual([0, 0, []]);
});
