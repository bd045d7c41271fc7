import { expect, it } from "vitest";
import { syncsAtOnceFor } from "./thread-pool.js";

it.each([
  [undefined, 3],
  ["", 3],
  ["many", 3],
  ["-1", 3],
  ["8", 3],
  ["32", 15],
  ["1024", 16],
])("gives a pool of %j threads %i syncs at once", (poolSize, syncs) => {
  expect(syncsAtOnceFor(poolSize)).toBe(syncs);
});
