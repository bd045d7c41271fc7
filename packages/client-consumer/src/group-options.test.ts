import * as fc from "fast-check";
import { expect, it } from "vitest";
import { type GroupConfig, matchesPattern } from "./group-options.js";

it("matches patterns as the equivalent regular expression does", async () => {
  const textOf = (...letters: string[]) =>
    fc.string({ unit: fc.constantFrom(...letters), minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(textOf("a", "b", "*", "?"), textOf("a", "b"), (pattern, topic) => {
      const expression = new RegExp(`^${pattern.replaceAll("?", ".").replaceAll("*", ".*")}$`);
      expect(matchesPattern({ pattern } as GroupConfig, topic)).toBe(expression.test(topic));
    }),
    { numRuns: 2_000 },
  );
});
