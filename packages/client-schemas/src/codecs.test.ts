// The codecs against avsc and protobufjs, which are independent implementations of the encodings.

import avsc from "avsc";
import * as fc from "fast-check";
import protobufjs from "protobufjs";
import { describe, expect, it } from "vitest";
import { avro } from "./avro/index.js";
import { DataError } from "./encoding/data-error.js";
import { readSchemaId, schemaText } from "./index.js";
import { loadJsonCodec } from "./internal/json-codec.js";
import { protobuf } from "./protobuf/index.js";
import type { SchemaSerde } from "./schema-serde.js";

type Serde = SchemaSerde<unknown>;
const write = (serde: Serde, value: unknown) => serde["~codec"].write(value);
const read = (reader: Serde, bytes: Uint8Array, writer = reader) =>
  reader["~codec"].readerOf(writer["~codec"].source)(bytes, writer["~codec"].indexes ?? []);
const record = (fields: object[], name = "R") => ({ type: "record", name, fields });
const text = fc.string({ unit: "binary" });
const long = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });

function faultOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    expect(error).toBeInstanceOf(DataError);
    return (error as DataError).path.join(".");
  }
  throw new Error("it was accepted");
}

async function expectOnlyDataErrors(serde: Serde): Promise<void> {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      try {
        read(serde, bytes);
      } catch (error) {
        expect(error).toBeInstanceOf(DataError);
      }
    }),
  );
}

describe("avro", () => {
  const schema = record([
    { name: "int", type: "int" },
    { name: "long", type: "long" },
    { name: "double", type: "double" },
    { name: "note", type: ["null", "string"] },
    { name: "kind", type: { type: "enum", name: "Kind", symbols: ["A", "B"] } },
    { name: "tags", type: { type: "map", values: { type: "array", items: "boolean" } } },
    { name: "next", type: ["null", "R"], default: null },
  ]);
  const serde = avro(schema);

  it("writes the bytes that avsc writes, and reads them", async () => {
    const type = avsc.Type.forSchema(schema as never);
    const values = fc.record({
      int: fc.integer(),
      long: fc.integer({ min: -(2 ** 50), max: 2 ** 50 }),
      double: fc.double({ noNaN: true }),
      note: fc.option(text),
      kind: fc.constantFrom("A", "B"),
      tags: fc.dictionary(fc.stringMatching(/^[a-z]{1,4}$/), fc.array(fc.boolean())),
    });
    await fc.assert(
      fc.property(values, (value) => {
        const bytes = type.toBuffer({ ...value, next: { ...value, next: null } });
        expect(Buffer.from(write(serde, { ...value, next: value }))).toEqual(bytes);
        const exact = { ...value, long: BigInt(value.long) };
        expect(read(serde, bytes)).toEqual({ ...exact, next: { ...exact, next: null } });
      }),
    );
  });

  it("keeps every long, and refuses a number that is already rounded", async () => {
    const longs = avro("long");
    await fc.assert(fc.property(long, (value) => read(longs, write(longs, value)) === value));
    faultOf(() => write(longs, 2 ** 53));
    faultOf(() => write(longs, 2n ** 63n));
  });

  it("resolves defaults, aliases, promotions, unions and unknown symbols", () => {
    const kind = (symbols: string[]) => ({ type: "enum", name: "K", symbols, default: "A" });
    const writer = avro(
      record([
        { name: "gone", type: { type: "array", items: "string" } },
        { name: "n", type: "int" },
        { name: "kind", type: kind(["A", "B"]) },
      ]),
    );
    const reader = avro(
      `{"type":"record","name":"New","aliases":["R"],"fields":[
        {"name":"kind","type":${JSON.stringify(kind(["A"]))}},
        {"name":"count","aliases":["n"],"type":["null","long"]},
        {"name":"big","type":"long","default":9007199254740993},
        {"name":"raw","type":"bytes","default":"\\u00ff"}]}`,
    );
    const bytes = write(writer, { gone: ["x"], n: 7, kind: "B" });
    expect(read(reader, bytes, writer)).toEqual({
      kind: "A",
      count: 7n,
      big: 9007199254740993n,
      raw: Uint8Array.of(255),
    });
    expect(faultOf(() => read(avro(record([{ name: "x", type: "int" }])), bytes, writer))).toBe(
      "x",
    );
  });

  it("names the branch of a union whose branches look alike", () => {
    const union = avro(["null", "int", "long"]);
    expect(read(union, write(union, { long: 1 }))).toEqual({ long: 1n });
    faultOf(() => write(union, 1));
  });

  it("names the faulty field, and drops none", () => {
    const value = { int: 1, long: 1, double: 1, note: null, kind: "A", tags: {} };
    expect(faultOf(() => write(serde, { ...value, tags: { a: [true, 1] } }))).toBe("tags.a.1");
    expect(faultOf(() => write(serde, { ...value, next: { ...value, typo: 1 } }))).toBe("next");
    expect(() => avro(record([{ name: "a", type: "Missing" }]))).toThrow(/INVALID_ARGUMENT/);
  });

  it("takes comments, an absolute name, and a spelled default", () => {
    const reader = avro(`// The registry accepts all of these.
      {"type":"record","name":".R","fields":[{"name":"x","type":["double","null"],"default":"NaN"},
        {"name":"next","type":["null",".R"],"default":null}]}`);
    expect(read(reader, new Uint8Array(), avro(record([])))).toEqual({ x: Number.NaN, next: null });
  });

  it("takes null without quotes as a type", () => {
    expect(write(avro(["int", null]), null)).toEqual(Uint8Array.of(2));
  });

  it("reports an unusable default only when it needs it", () => {
    const lax = avro(record([{ name: "odd-name", type: "long", default: "none" }]));
    expect(read(lax, write(lax, { "odd-name": 1 }))).toEqual({ "odd-name": 1n });
    faultOf(() => write(lax, {}));
  });

  it("refuses arbitrary bytes, and a count that the data cannot hold", async () => {
    await expectOnlyDataErrors(serde);
    faultOf(() => read(avro({ type: "array", items: "null" }), write(avro("long"), 2 ** 40)));
  });
});

describe("protobuf", () => {
  const schema = `syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto";
    message Other { string name = 1; }
    message Order {
      message Line { sint32 count = 1; }
      enum State { NEW = 0; PAID = 1; }
      int64 id = 1; int32 small = 2; fixed64 hash = 3; sfixed32 signed = 4; string user_name = 5;
      repeated sint64 deltas = 6; repeated Line lines = 7; map<int32, string> names = 8;
      State state = 9; optional bool flag = 10; oneof pay { string card = 11; double cash = 12; }
      google.protobuf.Timestamp at = 13;
    }`;
  const serde = protobuf(schema, { message: "shop.Order" });

  it("exchanges messages with protobufjs", async () => {
    const root = protobufjs.Root.fromJSON(
      protobufjs.common.get("google/protobuf/timestamp.proto") ?? {},
    );
    const type = protobufjs.parse(schema, root, { keepCase: true }).root.lookupType("Order");
    const values = fc.record({
      id: long,
      small: fc.integer(),
      hash: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
      signed: fc.integer(),
      user_name: text,
      deltas: fc.array(long),
      lines: fc.array(fc.record({ count: fc.integer() })),
      names: fc.dictionary(fc.integer().map(String), text),
      state: fc.constantFrom("NEW", "PAID"),
      flag: fc.boolean(),
      card: text,
      at: fc.record({ seconds: long, nanos: fc.nat() }),
    });
    await fc.assert(
      fc.property(values, (value) => {
        const message = type.decode(write(serde, value));
        expect(type.toObject(message, { longs: String, defaults: true })["id"]).toBe(`${value.id}`);
        expect(read(serde, type.encode(message).finish())).toEqual(value);
      }),
    );
  });

  it("omits zero values without presence, and reads them back", () => {
    expect(write(serde, { id: 0, user_name: "", state: "NEW" })).toHaveLength(0);
    expect(write(serde, { flag: false })).toEqual(Uint8Array.of(80, 0));
    expect(read(serde, new Uint8Array())).toMatchObject({ id: 0n, state: "NEW", lines: [] });
    expect(read(serde, new Uint8Array())).not.toHaveProperty("flag");
  });

  it("finds messages by their paths, and lets none pass for another", () => {
    expect(protobuf(schema, { message: "Order.Line" })["~codec"].indexes).toEqual([1, 0]);
    const other = protobuf(schema);
    faultOf(() => read(serde, write(other, {}), other));
  });

  it("skips the fields of a newer writer, and uses references", () => {
    const references = [
      { name: "m.proto", schema: 'syntax = "proto3"; message M { int32 c = 1; }' },
    ];
    const newer = protobuf(
      'syntax = "proto3"; import "m.proto"; message Other { string name = 1; M m = 2; }',
      { references },
    );
    const bytes = write(newer, { name: "a", m: { c: 1 } });
    expect(read(protobuf(schema), bytes, newer)).toEqual({ name: "a" });
  });

  it("reads a record whose writer left out the message path", () => {
    const first = protobuf('syntax = "proto3"; message M { int32 a = 1; double b = 2; }');
    const reader = first["~codec"].readerOf(first["~codec"].source);
    for (const value of [
      { a: 7, b: 0 },
      { a: 0, b: 1.5 },
    ]) {
      const bytes = Uint8Array.of(0, 0, 0, 0, 1, ...write(first, value));
      expect(readSchemaId("value", bytes, [])?.read(reader, true)).toEqual(value);
    }
  });

  it("refuses wrong values and arbitrary bytes", async () => {
    expect(faultOf(() => write(serde, { lines: [{ count: 2 ** 31 }] }))).toBe("lines.0.count");
    expect(faultOf(() => write(serde, { card: "", cash: 1 }))).toBe("cash");
    await expectOnlyDataErrors(serde);
  });
});

describe("JSON text", () => {
  it("crosses an encoding unchanged", async () => {
    const fields = ["long", "bytes", "double", "string"].map((type) => ({ name: type, type }));
    const codec = await loadJsonCodec(avro(record(fields))["~codec"].source);
    const json =
      '{"long":-9223372036854775807,"bytes":"AP8=","double":"NaN","string":"12345678901234567890"}';
    expect(codec.toJson(codec.fromJson(json), [])).toBe(json);
  });

  it("may have the spellings of Protobuf's own JSON form", async () => {
    const schema = protobuf(`syntax = "proto3";
      import "google/protobuf/timestamp.proto";
      import "google/protobuf/duration.proto";
      import "google/protobuf/wrappers.proto";
      message Order {
        string order_id = 1;
        string note = 2 [json_name = "Remark"];
        repeated Order sub_orders = 3;
        google.protobuf.Timestamp paid_at = 4;
        google.protobuf.Duration took = 5;
        google.protobuf.Int32Value count = 6;
      }`);
    const { fromJson } = await loadJsonCodec(schema["~codec"].source);
    for (const [canonical, declared] of [
      ['{"orderId":"1","Remark":"r"}', '{"order_id":"1","note":"r"}'],
      ['{"subOrders":[{"orderId":"2"}]}', '{"sub_orders":[{"order_id":"2"}]}'],
      ['{"paidAt":"1970-01-01T01:00:02.5+01:00"}', '{"paid_at":{"seconds":2,"nanos":500000000}}'],
      ['{"took":"-1.25s"}', '{"took":{"seconds":-1,"nanos":-250000000}}'],
      ['{"took":"-0.5s","count":7}', '{"took":{"nanos":-500000000},"count":{"value":7}}'],
    ]) {
      expect(fromJson(canonical)).toEqual(fromJson(declared));
    }
    expect(() => fromJson('{"orderId":"1","order_id":"2"}')).toThrow("the same field");
    for (const time of ["2026-02-30T00:00:00Z", "2026-01-01", "2026-13-01T00:00:00Z"]) {
      expect(faultOf(() => fromJson(`{"paidAt":"${time}"}`))).toBe("paid_at");
    }
  });

  it("is laid out like JSON.stringify's", () => {
    const value = { a: [1, { b: 'x,{"' }], c: {}, d: [] };
    const schema = { schemaType: "JSON", schema: JSON.stringify(value) } as const;
    expect(schemaText(schema)).toBe(JSON.stringify(value, null, 2));
  });
});

it.each([
  ["Avro", avro(record([{ name: "f", type: "float" }]))],
  ["Protobuf", protobuf('syntax = "proto3"; message M { float f = 1; }')],
])("refuses a number that a float of %s would turn into an infinity", (_, serde) => {
  expect(faultOf(() => write(serde as Serde, { f: -1e40 }))).toBe("f");
  for (const f of [Number.POSITIVE_INFINITY, Math.fround(3.4e38)]) {
    expect(read(serde as Serde, write(serde as Serde, { f }))).toEqual({ f });
  }
});

it("names a bigint as the fault in a double", () => {
  const serde = avro(record([{ name: "f", type: "double" }]));
  expect(() => write(serde as Serde, { f: 5n })).toThrow("expected a number, got a bigint");
});
