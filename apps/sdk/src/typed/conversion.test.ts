// Serdes keep what they write, or refuse it.

import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { cbor } from "./cbor-serde.js";
import { InvalidDataError, json, type Serde, toSerde } from "./serde.js";

function roundTrip<In, Out>(serde: Serde<In, Out>, value: In): Out {
  const content = serde.serialize(value);
  return serde.deserialize(
    typeof content === "string" ? new TextEncoder().encode(content) : content,
  );
}

describe("cbor()", () => {
  const serde = cbor<unknown>();

  it("keeps dates, maps, sets, big integers and bytes, nested in any way", async () => {
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.oneof(
          fc.date({
            min: new Date("1000-01-01"),
            max: new Date("9999-01-01"),
            noInvalidDate: true,
          }),
          fc.bigInt(),
          fc.bigInt({ min: -9n, max: 9n }),
          fc.uint8Array(),
          fc.string({ unit: "grapheme", maxLength: 100 }),
          fc.maxSafeInteger(),
          fc.double().filter((number) => !Object.is(number, -0)),
          fc.constantFrom(null, undefined, true),
        ),
        fc.array(tie("value")),
        fc.array(tie("value")).map((items) => new Set(items)),
        fc.array(fc.tuple(tie("value"), tie("value"))).map((entries) => new Map(entries)),
        fc.record({ a: tie("value"), b: tie("value") }, { noNullPrototype: true }),
      ),
    }));
    await fc.assert(
      fc.property(value, (data) => {
        expect(roundTrip(serde, data)).toEqual(data);
      }),
      { numRuns: 300 },
    );
  });

  it("writes the bytes of RFC 8949, appendix A", () => {
    const hex = (value: unknown) =>
      Buffer.from(serde.serialize(value) as Uint8Array).toString("hex");
    expect(hex({ a: 1, b: [2, 3] })).toBe("a26161016162820203");
    expect(hex(new Date(1_363_896_240_000))).toBe("c11a514b67b0");
    expect(hex(Uint8Array.of(1, 2, 3, 4))).toBe("4401020304");
  });

  it("refuses what it cannot keep", () => {
    const circle: unknown[] = [];
    circle.push(circle);
    for (const value of [circle, () => {}, ["\uFEFFa"], JSON.parse('{"__proto__":1}')]) {
      expect(() => serde.serialize(value)).toThrow(InvalidDataError);
    }
  });

  it.each(["", "0101", "9a05f5e100", "d90103a1", "7a7fffffff", "5a7fffffff"])(
    "refuses the bytes %j and goes on",
    (hex) => {
      expect(() => serde.deserialize(Buffer.from(hex, "hex"))).toThrow(InvalidDataError);
      expect(roundTrip(serde, { a: 1 })).toEqual({ a: 1 });
    },
  );

  it("checks with a schema in both directions", () => {
    const checked = cbor(z.object({ at: z.date() }));
    expect(roundTrip(checked, { at: new Date(5) })).toEqual({ at: new Date(5) });
    expect(() => checked.serialize({ at: 5 as never })).toThrow(InvalidDataError);
    expect(() => checked.deserialize(Uint8Array.of(1))).toThrow(InvalidDataError);
  });
});

describe("JSON", () => {
  it("refuses a value that its schema would refuse when it is read", () => {
    const value = { at: new Date(5) };
    expect(() => toSerde(z.object({ at: z.date() })).serialize(value)).toThrow("z.coerce.date()");
    expect(roundTrip(toSerde(z.object({ at: z.coerce.date() })), value)).toEqual(value);
  });

  it.each([new Map([[1, 2]]), new Set([1]), Number.NaN, -Infinity])("refuses %o", (lost) => {
    expect(() => json().serialize({ items: [{ lost }] })).toThrow(/lost: JSON cannot hold/);
  });
});
