import { expect, test } from "vitest";
import { headersOf, headerText } from "./send-headers.js";

const bytes = (text) => new TextEncoder().encode(text);

test("a new header leaves the others as they are", () => {
  const headers = [
    { key: "binary", value: Uint8Array.of(0, 255) },
    { key: "absent", value: null },
    { key: "absent", value: bytes("") },
    { key: "a:b", value: bytes(" c ") },
    { key: "stack", value: bytes("one\ntwo") },
  ];
  expect(headersOf(`${headerText({ headers })}\nnew: 1`, { headers })).toEqual([
    ...headers,
    { key: "new", value: "1" },
  ]);
});

test("a copy has no id, expiry or target of its original", () => {
  const keys = ["__expires.at", "__record.id", "__record.mark", "__dlq.replay.for", "__TypeId__"];
  const headers = keys.map((key) => ({ key, value: bytes("1") }));
  expect(headersOf(headerText({ headers }), { headers })).toEqual(headers.slice(-1));
});
