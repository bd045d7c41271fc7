import { expect, it } from "vitest";
import { storedText } from "./failure.js";

it.each([
  ["{line}", true, ["only the other"]],
  ["{line}", false, ["unchanged input", "window.ms"]],
  ["order-1", false, ["unchanged input", "window.ms"]],
  ["{value}", true, null],
  [undefined, false, null],
])("advises for the ids %s, if it is %s that a record is refused", (id, isDefinite, advice) => {
  const failures = [{ position: 2, isDefinite }];
  const text = storedText({ acknowledged: 1, failures, lastPosition: 2, unit: "line" }, id);
  expect(text.match(/only the other|unchanged input|window\.ms/g)).toEqual(advice);
});
