import * as fc from "fast-check";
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

it("finds what a list finds, however additions, cuts and queries alternate", async () => {
  const step = fc.tuple(fc.constantFrom("add", "add", "add", "cut", "find"), fc.nat(20));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 300 }), (steps) => {
      const table = new NameTable(0, 0x9e3779b1);
      const hashes = [];
      for (const [action, number] of steps) {
        if (action === "add") {
          table.add(number, hashes.push(number) - 1, 1);
        } else if (action === "cut") {
          hashes.length = Math.max(0, hashes.length - (number % 4));
          table.cutTo(hashes.length);
        } else {
          const found = table.find([number], { from: 0, sinceMs: 0, limit: 1_000 }).get(0) ?? [];
          expect(found).toEqual(hashes.flatMap((hash, at) => (hash === number ? at : [])));
        }
      }
    }),
  );
});
