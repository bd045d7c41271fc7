import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { matchesTopicPattern, topicPatternProblem } from "./topic-pattern.js";

describe("topic patterns", () => {
  it.each([
    ["orders", "orders", true],
    ["orders", "orders2", false],
    ["orders", "order", false],
    ["orders-*", "orders-", true],
    ["orders-*", "orders-eu", true],
    ["orders-*", "new-orders-eu", false],
    ["*.eu.*", "orders.eu.dead", true],
    ["*.eu", "a.eu.eu", true],
    ["a*b*c", "a-b-c-b", false],
    ["order?", "orders", true],
    ["order?", "order", false],
    ["*", "x", true],
    ["orders.*", "orders", false],
  ])("%s and %s: %s", (pattern, topic, isMatch) => {
    expect(matchesTopicPattern(pattern, topic)).toBe(isMatch);
  });

  it("match what the regular expression would", async () => {
    const text = (letters: string) =>
      fc.string({ unit: fc.constantFrom(...letters), maxLength: 8 });
    await fc.assert(
      fc.property(text("ab*?"), text("ab"), (pattern, topic) => {
        const source = pattern.replaceAll("*", ".*").replaceAll("?", ".");
        expect(matchesTopicPattern(pattern, topic)).toBe(new RegExp(`^${source}$`).test(topic));
      }),
      { numRuns: 2_000 },
    );
  });

  it("say what is wrong with them", () => {
    expect(topicPatternProblem("orders-*")).toBeUndefined();
    expect(topicPatternProblem("")).toMatch(/at least one/);
    expect(topicPatternProblem("(a|b)")).toMatch(/no "\(": it is not a regular expression/);
  });
});
