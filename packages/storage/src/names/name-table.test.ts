import { expect, it } from "vitest";
import { HASH_END } from "./entries.js";
import { NameTable } from "./name-table.js";

it.each([
  ["no hashes", 0, () => 0],
  [
    "evenly spread hashes",
    5_000,
    (at) => Math.floor(((Math.sin(at % 4_000) ** 2 * 1e3) % 1) * HASH_END),
  ],
  ["two close hashes in turns", 60_000, (at) => HASH_END - 1 - (at % 2)],
])("sorts %s by hash and offset", (_, length, hashAt) => {
  const table = new NameTable(0, 1);
  const entries = Array.from({ length }, (_, at) => [hashAt(at), at, at % 7]);
  for (const entry of entries) {
    table.add(...entry);
  }
  expect([...table.sorted()]).toEqual(entries.sort(([one], [other]) => one - other).flat());
});
