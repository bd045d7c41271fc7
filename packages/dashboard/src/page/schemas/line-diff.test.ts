import * as fc from "fast-check";
import { expect, it } from "vitest";
import { diffLines } from "./line-diff.js";

it("puts equal lines side by side", () => {
  expect(diffLines("a\nb\nc\nd", "a\nx\nc\ne\nd")).toEqual([
    { before: "a", after: "a" },
    { before: "b", after: "x" },
    { before: "c", after: "c" },
    { before: undefined, after: "e" },
    { before: "d", after: "d" },
  ]);
});

it("shows every line of both texts, in order", async () => {
  const lines = fc.array(fc.constantFrom("a", "b", "c", ""), { minLength: 1 });
  await fc.assert(
    fc.property(lines, lines, (before, after) => {
      const rows = diffLines(before.join("\n"), after.join("\n"));
      expect(rows.flatMap((row) => row.before ?? [])).toEqual(before);
      expect(rows.flatMap((row) => row.after ?? [])).toEqual(after);
    }),
  );
});
