import { expect, it } from "vitest";
import { parseExactJson } from "./exact-json.js";

it("makes bigints of large integers, and leaves digits in strings alone", () => {
  const text = String.raw`["a\\", 9007199254740993, "\" 9007199254740993"]`;
  expect(parseExactJson(text)).toEqual(["a\\", 9007199254740993n, '" 9007199254740993']);
});

it("reads a string of millions of escapes", () => {
  const [, number] = parseExactJson(
    `["${"\\n".repeat(6_000_000)}", 9007199254740993]`,
  ) as unknown[];
  expect(number).toBe(9007199254740993n);
});
