import { expect, test } from "vitest";
import { runOptionHints } from "./run-hints.js";
import { runOptions } from "./run-options.js";

test("each option of a run has a hint for those who pass it to the consumer", () => {
  expect(Object.keys(runOptionHints)).toEqual(expect.arrayContaining(Object.keys(runOptions)));
});
