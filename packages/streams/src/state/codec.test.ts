import { expect, it } from "vitest";
import { codecOf } from "./codec.js";

const codec = codecOf(undefined);

it("state keeps the large integers that JSON input has", () => {
  const value = { id: 9_007_199_254_740_993n, sum: 2 ** 60 };
  expect(codec.read(codec.write(value))).toEqual(value);
});

it("state refuses a bigint that would return as a number", () => {
  expect(() => codec.write({ count: 5n })).toThrow("cbor()");
});

it("state takes an object that inherits only hidden defaults, and no other heir", () => {
  const heirOf = (a) => Object.create(Object.defineProperty({}, "a", a));
  expect(codec.write([heirOf({ value: 1 })])).toBe("[{}]");
  for (const heir of [
    heirOf({ value: 1, enumerable: true }),
    heirOf({ get: () => 1 }),
    new Map(),
  ]) {
    expect(() => codec.write(heir)).toThrow("JSON cannot hold");
  }
});
