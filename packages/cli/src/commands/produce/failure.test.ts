import { expect, it } from "vitest";
import { storedText } from "./failure.js";

it.each([
  ["{line}", true, ["only the other"]],
  ["{line}", false, ["moving any line", "window.ms"]],
  ["order-1", false, ["moving any line", "window.ms"]],
  ["{value}", true, null],
  [undefined, true, ["only the other"]],
])("advises for the ids %s, if it is %s that a record is refused", (id, isDefinite, advice) => {
  const failures = [{ position: 2, isDefinite }];
  const text = storedText(
    { acknowledged: 1, duplicates: 0, failures, lastPosition: 2, unit: "line" },
    id,
  );
  expect(text.match(/only the other|moving any line|window\.ms/g)).toEqual(advice);
});
