import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { InputError } from "./input-error.js";
import { decodeRecordLine, encodeRecordLine } from "./record-json.js";

const utf8 = (text: string) => new TextEncoder().encode(text);
const bytes = fc.option(fc.oneof(fc.uint8Array(), fc.string({ unit: "binary" }).map(utf8)));
const place = { topic: "t", offset: 7 };

describe("the record format", () => {
  it("keeps any record, on one line", async () => {
    const record = fc.record({
      partition: fc.nat(),
      timestamp: fc.oneof(fc.constant(-1), fc.maxSafeNat()),
      key: bytes,
      value: bytes,
      headers: fc.array(fc.record({ key: fc.string({ unit: "binary" }), value: bytes })),
    });
    await fc.assert(
      fc.property(record, (given) => {
        const line = encodeRecordLine({ ...place, ...given });
        expect(line).not.toMatch(/[\r\n]/);
        expect(decodeRecordLine(line)).toEqual(given);
      }),
    );
  });

  it("keeps a byte-order mark and a large binary value", () => {
    const value = new Uint8Array(300_001).fill(0xff);
    const given = { partition: 0, timestamp: 1, key: utf8("\ufeffa"), value, headers: [] };
    const read = decodeRecordLine(encodeRecordLine({ ...place, ...given }));
    expect(read.key).toEqual(given.key);
    expect(Buffer.from(read.value ?? []).equals(value)).toBe(true);
  });

  it("needs only a value", () => {
    expect(decodeRecordLine('{"value":null,"partition":-1}')).toEqual({
      partition: undefined,
      timestamp: undefined,
      key: null,
      value: null,
      headers: [],
    });
  });

  it.each([
    "{",
    "[]",
    '{"id":1}',
    '{"value":"a","header":[]}',
    '{"value":{"id":1}}',
    '{"value":{"base64":"AA==","id":1}}',
    '{"value":{"base64":"*"}}',
    '{"value":"\\ud800"}',
    '{"value":"a","key":42}',
    '{"value":"a","timestamp":"2026-03-02"}',
    '{"value":"a","partition":1.5}',
    '{"value":"a","headers":{"a":"b"}}',
    '{"value":"a","headers":[{"key":"a","val":"b"}]}',
  ])("refuses %s", (line) => {
    expect(() => decodeRecordLine(line)).toThrow(InputError);
  });
});
