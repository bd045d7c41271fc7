import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  commonRanges,
  decodeRanges,
  encodeRanges,
  hasOffset,
  rangesAt,
  rangesOutside,
} from "./offset-ranges.js";

const offsets = fc.array(fc.nat(40));
const all = Array.from({ length: 50 }, (_, offset) => offset);

it("agrees with sets of offsets", () =>
  fc.assert(
    fc.property(offsets, offsets, fc.nat(45), fc.nat(45), (some, others, from, to) => {
      const ranges = rangesAt(some);
      expect(all.filter((it) => hasOffset(ranges, it))).toEqual(
        all.filter((it) => some.includes(it)),
      );
      expect(commonRanges(ranges, rangesAt(others))).toEqual(
        rangesAt(some.filter((it) => others.includes(it))),
      );
      expect(rangesOutside(ranges, { from, to })).toEqual(
        rangesAt(all.slice(from, to).filter((it) => !some.includes(it))),
      );
      expect(decodeRanges(0, encodeRanges(0, ranges))).toEqual(ranges);
    }),
  ));

it("stores lengths beyond 31 bits in parts", () => {
  const stored = encodeRanges(1, [{ from: 2 ** 31 + 1, to: 2 ** 32 + 1 }]);
  expect(stored).toEqual([
    { open: 2 ** 31 - 1, done: 0 },
    { open: 1, done: 2 ** 31 - 1 },
    { open: 0, done: 1 },
  ]);
});
