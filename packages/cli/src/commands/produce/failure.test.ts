import { expect, it } from "vitest";
import { storedText } from "./failure.js";

it.each([
  ["{line}", true, ["only the other"]],
  ["{line}", false, ["in its place", "window.ms"]],
  ["order-1", false, ["in its place", "window.ms"]],
  ["{value}", true, null],
  [undefined, false, null],
])("advises for the ids %s, if it is %s that a record is refused", (id, isDefinite, advice) => {
  const failures = [{ position: 2, isDefinite }];
  const text = storedText(
    { acknowledged: 1, duplicates: 0, failures, lastPosition: 2, unit: "line" },
    id,
  );
  expect(text.match(/only the other|in its place|window\.ms/g)).toEqual(advice);
});
