import { expect, it } from "vitest";
import { OffsetSet } from "./offset-set.js";

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);

it("counts within joined ranges, and knows nothing between ranges", () => {
  const set = new OffsetSet();
  set.add(0, 10, range(0, 10));
  set.add(10, 20, [11, 19]);
  set.add(30, 40, [30]);
  expect([set.count(0, 99), set.count(8, 12), set.count(20, 99), set.nextKnown(20)]).toEqual([
    { count: 12, to: 20 },
    { count: 3, to: 12 },
    undefined,
    30,
  ]);
});

it("ignores a range that a concurrent read has added in part, and forgets deleted ones", () => {
  const set = new OffsetSet();
  set.add(0, 10_000, range(0, 10_000));
  set.add(9_999, 10_002, []);
  set.add(10_000, 10_002, [10_001]);
  expect(set.count(5, 20_000)).toEqual({ count: 9_995, to: 10_000 });
  set.forgetBefore(10_000);
  expect([set.count(5, 9), set.count(10_000, 20_000)?.count]).toEqual([undefined, 1]);
});
