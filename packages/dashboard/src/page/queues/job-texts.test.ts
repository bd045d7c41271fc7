import { expect, it } from "vitest";
import { progressText } from "./job-texts.js";

it("shows a progress that has a 64-bit id", () => {
  const lastId = 9007199254740993n;
  expect(progressText({ lastId })).toBe('{"lastId":9007199254740993}');
  expect(progressText({ percent: 40, lastId })).toBe('40 % {"lastId":9007199254740993}');
});
