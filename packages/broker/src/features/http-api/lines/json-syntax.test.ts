import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { isJsonValue } from "./json-syntax.js";

const check = (text: string) => isJsonValue(new TextEncoder().encode(text));

function parses(text: string): boolean {
  try {
    return JSON.parse(text) !== null;
  } catch {
    return false;
  }
}

describe("isJsonValue", () => {
  const token = fc.constantFrom(
    ...'[ ] { } , : " \\ \\u u 00e9 0 1 - + . e E true false null nul "a" é'.split(" "),
    ..." \n\t\u0000\ufeff",
  );

  it("agrees with JSON.parse on sequences of tokens", async () => {
    const text = fc.array(token, { maxLength: 7 }).map((tokens) => tokens.join(""));
    await fc.assert(
      fc.property(text, (each) => check(each) === parses(each)),
      { numRuns: 20_000 },
    );
  });

  it("agrees with JSON.parse on documents with one change", async () => {
    await fc.assert(
      fc.property(fc.json(), fc.nat(), fc.nat(1), fc.option(token), (json, at, cut, added) => {
        const index = at % (json.length + 1);
        const text = json.slice(0, index) + (added ?? "") + json.slice(index + cut);
        return check(text) === parses(text);
      }),
      { numRuns: 3_000 },
    );
  });

  it("follows any depth", () => {
    const opening = '[{"a":'.repeat(100_000);
    expect(check(`${opening}1${"}]".repeat(100_000)}`)).toBe(true);
    expect(check(`${opening}1${"}]".repeat(99_999)}]}`)).toBe(false);
  });
});
