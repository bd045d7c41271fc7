import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { produceError, storedText } from "./failure.js";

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

it.each(["{line}", "{value}"])("warns that the ids %s do not hold in other partitions", (id) => {
  const error = new MillraceError("INVALID_ARGUMENT", "no partition 7", {
    details: { partition: 7 },
  });
  const failures = [{ position: 2, line: 2, isDefinite: true, error }];
  const outcome = { acknowledged: 1, duplicates: 1, failures, lastPosition: 2, unit: "line" };
  expect(produceError(outcome, undefined, id).hint).toContain(
    "only for records that no run has stored",
  );
});
