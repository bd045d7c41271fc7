import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type ApiName, apis } from "../apis.js";
import { ProtocolError } from "../errors.js";
import { array, integer, map, type Schema, sparse, tuple } from "../schema.js";
import { fromHex, toHex } from "../test-support/fixtures.js";
import { anyValueOf, referenceDecode, referenceEncode } from "../test-support/reference.js";
import { checkedItem, decodeCbor, encodeCbor } from "./codec.js";
import { direct } from "./direct.js";
import { readSliced, type Sliced, writeSliced } from "./sliced.js";

const schemas = (Object.keys(apis) as ApiName[]).flatMap((api) =>
  (["request", "response"] as const).map(
    (kind) => [`${api} ${kind}`, apis[api][kind] as Schema<unknown>] as const,
  ),
);

const decode = (schema: Schema<unknown>, bytes: Uint8Array): unknown =>
  checkedItem(bytes).as(schema, "body");

function finished<T>(work: Sliced<T>): T {
  for (let slice = work.next(); ; slice = work.next()) {
    if (slice.done) {
      return slice.value;
    }
  }
}

const decodeSliced = (schema: Schema<unknown>, bytes: Uint8Array): unknown =>
  checkedItem(bytes).as({ read: (reader) => finished(readSliced(reader, schema, "body")) }, "");

const encodeSliced = (schema: Schema<unknown>, value: unknown): Uint8Array =>
  encodeCbor(value, { write: (writer) => finished(writeSliced(writer, schema, value)) });

/** What was read, or that it was refused. */
function verdict(read: () => unknown): unknown {
  try {
    return { value: read() };
  } catch (error) {
    expect(error).toBeInstanceOf(ProtocolError);
    return "refused";
  }
}

describe("schemas, and the direct and sliced paths derived from them, agree with a plain model on cbor-x", () => {
  it.each(schemas)("%s: any value, and bytes that are nearly right", async (_, schema) => {
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 });
    await fc.assert(
      fc.property(anyValueOf(schema), changes, (value, changed) => {
        const bytes = encodeCbor(value, schema);
        expect(toHex(bytes)).toBe(toHex(referenceEncode(schema, value)));
        expect(decode(schema, bytes)).toEqual(value);
        expect(toHex(encodeCbor(value, direct(schema)))).toBe(toHex(bytes));
        const other = bytes.slice();
        for (const [at, byte] of changed) {
          other[at % other.length] = byte;
        }
        expect(verdict(() => decode(schema, other))).toEqual(
          verdict(() => referenceDecode(schema, other)),
        );
        expect(verdict(() => decode(direct(schema), other))).toEqual(
          verdict(() => schema.fromWire(decodeCbor(other), "body")),
        );
        expect(toHex(encodeSliced(schema, value))).toBe(toHex(bytes));
        expect(decodeSliced(schema, bytes)).toEqual(value);
        expect(verdict(() => decodeSliced(schema, other))).toEqual(
          verdict(() => decode(schema, other)),
        );
      }),
      { numRuns: 30 },
    );
  });
});

it.each([
  [{ list: [], usual: 0 }, "828000"],
  [{ list: [], usual: 0, first: 1 }, "83800001"],
  [{ list: [], usual: 0, first: 1, second: 2 }, "8480000102"],
])("all encoders leave out the same last fields of a tuple: %j", (value, hex) => {
  const ifAny = sparse<number | undefined>(integer(), undefined);
  const shape = {
    list: array(integer()),
    usual: sparse(integer(), 0),
    first: ifAny,
    second: ifAny,
  };
  const schema = tuple(shape) as Schema<unknown>;
  const encoded = [
    encodeCbor(value, schema),
    encodeCbor(value, direct(schema)),
    encodeSliced(schema, value),
    referenceEncode(schema, value),
  ];
  expect(encoded.map(toHex)).toEqual([hex, hex, hex, hex]);
});

it("a sliced read names the entry that does not fit, as a read in one piece does", () => {
  const schema = map({ rows: array(map({ cells: array(integer(0, 9)) })) }) as Schema<unknown>;
  const rows = Array.from({ length: 500 }, (_, row) => ({ cells: [1, row === 321 ? 10 : 2] }));
  for (const read of [decode, decodeSliced]) {
    expect(() => read(schema, encodeCbor({ rows }))).toThrow("body/rows/321/cells/1: expected");
  }
});

describe("lists of numbers, texts and bytes, as keys of compacted topics are", () => {
  it.each([
    ["80", []],
    ["8303171818", [3, 23, 24]],
    ["8318ff1901001a00010000", [255, 256, 65_536]],
    ["811affffffff", [2 ** 32 - 1]],
    ["821b00000001000000001b001fffffffffffff", [2 ** 32, Number.MAX_SAFE_INTEGER]],
    ["81637ac3bc", ["zü"]],
    ["8142ffff", [fromHex("ffff")]],
    [`817818${"61".repeat(24)}`, ["a".repeat(24)]],
    [`81781a${"c3bc".repeat(13)}`, ["ü".repeat(13)]],
    [`81790100${"61".repeat(256)}`, ["a".repeat(256)]],
  ])("always have these bytes: %s", (hex, items) => {
    expect(toHex(encodeCbor(items))).toBe(hex);
    expect(decodeCbor(fromHex(hex))).toEqual(items);
  });
});

it("only the requests on the path of a record bypass cbor-x", () => {
  expect(schemas.filter(([, schema]) => schema.isDirect).map(([name]) => name)).toEqual([
    "produce request",
    "produce response",
    "fetch request",
    "fetch response",
    "queueFetch request",
    "queueFetch response",
    "queueAcknowledge request",
    "queueAcknowledge response",
    "awaitJobs request",
    "awaitJobs response",
    "readKey request",
    "readKey response",
    "appendKeys request",
    "appendKeys response",
    "fetchKeys request",
    "fetchKeys response",
    "replicaProgress request",
    "replicaProgress response",
  ]);
});

it.each([1, 64, 1000])("a text of %i characters keeps a leading U+FEFF", (length) => {
  const value = { list: [2 ** 40, `\ufeff${"x".repeat(length)}`], flag: true, none: null };
  expect(decodeCbor(encodeCbor(value))).toEqual(value);
});

it.each([-(2 ** 31) - 1, -(2 ** 32), -(2 ** 32) - 1, Number.MIN_SAFE_INTEGER])(
  "%i is written as the shortest integer",
  (value) => {
    expect(encodeCbor(value)).toEqual(encodeCbor(value, direct(integer())));
    expect(decodeCbor(encodeCbor(value))).toBe(value);
  },
);

it("a lone surrogate in a plain value becomes U+FFFD", () => {
  expect(decodeCbor(encodeCbor({ "a\ud800": "b\udc00" }))).toEqual({ "a\ufffd": "b\ufffd" });
});

it("texts are written rightly after a message that made cbor-x's buffer grow", () => {
  const large = encodeCbor(["ü".repeat(300_000)]);
  expect(decodeCbor(encodeCbor("ü".repeat(100)))).toBe("ü".repeat(100));
  expect(decodeCbor(large)).toEqual(["ü".repeat(300_000)]);
});

it("a message that could not be written leaves nothing in the next one", () => {
  const before = encodeCbor("before");
  expect(() => encodeCbor(["a text of some length", 1.5])).toThrow(/safe integer/);
  expect(toHex(encodeCbor(7))).toBe("07");
  expect(decodeCbor(before)).toBe("before");
});

it.each([8_000, 8_192, 100_000])(
  "messages of %i bytes and small ones do not share bytes",
  (length) => {
    const sizes = [10, length, 20, length, length, 30];
    const messages = sizes.map((size, index) =>
      encodeCbor([index, new Uint8Array(size).fill(index)]),
    );
    expect(messages.map((message) => decodeCbor(message))).toEqual(
      sizes.map((size, index) => [index, new Uint8Array(size).fill(index)]),
    );
  },
);
