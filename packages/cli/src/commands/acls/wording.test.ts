import { resourceText, rightText } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { parseRight, parseTokenRight } from "./wording.js";

const parsed = (text: string): string =>
  parseRight(text.split(" "))
    .map((right) => `${right.operation} ${right.patternType} ${resourceText(right)}`)
    .join("; ");

describe("what people write of a right", () => {
  it.each([
    ["read topic:orders", "read literal topic:orders"],
    ["read,write topic:orders-*", "read prefixed topic:orders-*; write prefixed topic:orders-*"],
    ["read topic:*", "read literal topic:*"],
    ["read group:a:b", "read literal group:a:b"],
    ["alter cluster", "alter literal cluster"],
    ["everything", "all literal everything"],
  ])("%s", (text, expected) => {
    expect(parsed(text)).toBe(expected);
  });

  it.each([
    ["topic:orders", "say what may be done"],
    ["read orders", "not a resource"],
    ["read topic:", "not a resource"],
    ["look topic:orders", "not an operation"],
    ["read write topic:orders", "too many words"],
  ])("%s is refused", (text, problem) => {
    expect(() => parsed(text)).toThrow(problem);
  });
});

describe("what people write of a token's right", () => {
  it("may narrow the keys that are written or read, and nothing else", () => {
    const text = "write topic:notes-* keys:user-42/*";
    expect(parseTokenRight(text).map(rightText)).toEqual([text]);
    expect(parseTokenRight("read,write topic:a").map(rightText)).toEqual([
      "read topic:a",
      "write topic:a",
    ]);
    expect(parseTokenRight("read,write topic:a keys:b*")).toMatchObject([
      { operation: "readKeys", keyPrefix: "b" },
      { operation: "writeKeys", keyPrefix: "b" },
    ]);
    for (const wrong of ["all topic:a keys:b*", "write topic:a keys:b", "write group:a keys:b*"]) {
      expect(() => parseTokenRight(wrong)).toThrow("keys narrow what is written");
    }
  });
});
