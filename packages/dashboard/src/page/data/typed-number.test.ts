import { expect, it } from "vitest";
import { typedNumber } from "./typed-number.js";

it.each([
  ["0.5", 0.5],
  [" 12 ", 12],
  ["0,5", undefined],
  ["1,000", undefined],
  ["0", undefined],
  ["", undefined],
])("reads the rate %j as %s", (text, number) => {
  expect(typedNumber(text, { least: 0.001, hasFraction: true })).toBe(number);
});

it.each(["0,5", "1.000", "1.5", "-1", "0", "3m", ""])("refuses the count %j", (text) => {
  expect(typedNumber(text, { least: 1 })).toBeUndefined();
});
