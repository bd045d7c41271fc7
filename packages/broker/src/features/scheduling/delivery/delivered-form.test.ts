import { labelOf } from "@millrace/protocol";
import { expect, it } from "vitest";
import { deliveredAt, lastingHeaders } from "./delivered-form.js";

const header = (key, text) => ({ key, value: new TextEncoder().encode(text) });
const entry = (headers, label) => ({ dueAtMs: 1_000, key: null, value: null, headers, label });
const namesOf = ({ headers }) => headers.map(({ key }) => key);

it("delivers an id that only the headers have as a copy", () => {
  const headers = [header("__record.id", "a")];
  expect(namesOf(deliveredAt(entry(headers, labelOf("record", "a")), 0))).toEqual(["__record.id"]);
  for (const label of [undefined, labelOf("record", "")]) {
    const delivered = deliveredAt(entry(headers, label), 0);
    expect(namesOf(delivered)).toEqual(["__record.id", "__record.copy"]);
    expect(lastingHeaders(delivered.headers)).toEqual(lastingHeaders(headers));
  }
});

it("moves the expiry of an envelope without a time to live by its lateness", () => {
  const expiryAt = (nowMs) => deliveredAt(entry([header("__expires.at", "1500")]), nowMs).headers;
  expect(expiryAt(9_000)).toEqual([{ key: "__expires.at", value: "9500" }]);
  expect(expiryAt(500)).toEqual([{ key: "__expires.at", value: "1500" }]);
});
