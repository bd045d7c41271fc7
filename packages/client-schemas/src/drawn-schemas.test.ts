// The codecs against avsc and protobufjs, with drawn schemas, drawn values and a drawn later version.

import avsc from "avsc";
import * as fc from "fast-check";
import protobufjs from "protobufjs";
import { expect, it } from "vitest";
import { avro } from "./avro/index.js";
import { protobuf } from "./protobuf/index.js";

const write = (serde, value) => serde["~codec"].write(value);
const read = (reader, bytes, writer = reader) =>
  reader["~codec"].readerOf(writer["~codec"].source)(bytes, [0]);
const hex = (bytes) => Buffer.from(bytes).toString("hex");

/** Gives numbers and bytes one form, whichever library has read them. */
function plain(value) {
  if (value instanceof Uint8Array) {
    return hex(value);
  }
  if (typeof value !== "object" || value === null) {
    return typeof value === "number" || typeof value === "bigint" ? String(value) : value;
  }
  return Array.isArray(value)
    ? value.map(plain)
    : Object.fromEntries(Object.entries(value).map(([name, member]) => [name, plain(member)]));
}

// Sizes around 64 and 128 need a second byte for the length.
const text = fc.oneof(
  fc.string({ unit: "grapheme" }),
  fc.constantFrom("\uFFFD", "\uFEFFa"),
  fc.constantFrom(63, 64, 127, 128, 20_000).map((length) => "x".repeat(length)),
  fc.nat(70).map((length) => "é".repeat(length)),
);
const bytes = fc.uint8Array({ maxLength: 200 }).map((drawn) => Buffer.from(drawn));
const list = (item) => fc.array(item, { maxLength: 3 });
const map = (item) =>
  fc.dictionary(fc.stringMatching(/^[a-z]{1,3}$/), item, { maxKeys: 3, noNullPrototype: true });

const avroScalars = [
  { type: "boolean", value: fc.boolean() },
  { type: "int", later: "long", value: fc.integer() },
  { type: "int", later: "double", value: fc.integer() },
  { type: "long", value: fc.integer({ min: -(2 ** 51), max: 2 ** 51 }) },
  { type: "float", later: "double", value: fc.float({ noNaN: true }) },
  { type: "double", value: fc.double({ noNaN: true }) },
  { type: "string", later: "bytes", value: text },
  { type: "bytes", value: bytes },
].map((scalar) => ({ later: scalar.type, ...scalar }));

let names = 0;

/** The later record has its fields reversed, lacks some, and has a new one. */
function avroRecord(fields) {
  const name = `R${names++}`;
  const named = fields.map(([field, isKept], index) => ({ ...field, isKept, name: `f${index}` }));
  const kept = named.filter(({ isKept }) => isKept).reverse();
  const added = { name: "added", type: { type: "array", items: "int" }, default: [7] };
  return {
    type: { type: "record", name, fields: named.map(({ name, type }) => ({ name, type })) },
    later: {
      type: "record",
      name,
      fields: [added, ...kept.map(({ name, later }) => ({ name, type: later }))],
    },
    value: fc.record(Object.fromEntries(named.map(({ name, value }) => [name, value])), {
      noNullPrototype: true,
    }),
  };
}

const around = (inner, wrap, value) => ({
  type: wrap(inner.type),
  later: wrap(inner.later),
  value,
});
const { record: avroRecords } = fc.letrec((tie) => ({
  record: fc.array(fc.tuple(tie("field"), fc.boolean()), { maxLength: 4 }).map(avroRecord),
  field: fc.oneof(
    tie("type"),
    tie("type").map((it) => around(it, (type) => ["null", type], fc.option(it.value))),
  ),
  type: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(...avroScalars),
    tie("record"),
    tie("field").map((it) => around(it, (items) => ({ type: "array", items }), list(it.value))),
    tie("field").map((it) => around(it, (values) => ({ type: "map", values }), map(it.value))),
  ),
}));

it("writes Avro as avsc does, and resolves it to a later schema as avsc does", async () => {
  const cases = avroRecords.chain(({ later, type, value }) =>
    value.map((drawn) => ({ later, type, value: drawn })),
  );
  await fc.assert(
    fc.property(cases, ({ later, type, value }) => {
      const [ours, theirs, theirLater] = [avro(type), type, later].map((each, index) =>
        index === 0 ? each : avsc.Type.forSchema(each, { wrapUnions: false }),
      );
      const written = theirs.toBuffer(value);
      expect(hex(write(ours, value))).toBe(hex(written));
      expect(plain(read(ours, written))).toEqual(plain(value));
      const resolved = theirLater.fromBuffer(written, theirLater.createResolver(theirs));
      expect(plain(read(avro(later), written, ours))).toEqual(plain(resolved));
    }),
    { numRuns: 150 },
  );
});

const int32 = fc.integer();
const uint32 = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const uint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const protoScalars = Object.entries({
  ...{ int32, sint32: int32, sfixed32: int32, uint32, fixed32: uint32 },
  ...{ int64, sint64: int64, sfixed64: int64, uint64, fixed64: uint64 },
  ...{ float: fc.float({ noNaN: true }), double: fc.double({ noNaN: true }) },
  ...{ bool: fc.boolean(), string: text, bytes },
});
const protoForms = [
  (type, value) => [type, value],
  (type, value) => [`optional ${type}`, value],
  (type, value) => [`repeated ${type}`, list(value)],
  (type, value) => [`map<string, ${type}>`, map(value)],
];

/** Two messages, of which the first contains the second. The later file lacks some fields. */
function protoFile(messages) {
  const file = { schema: 'syntax = "proto3";', later: 'syntax = "proto3";' };
  let inner = [];
  for (const [level, drawn] of messages.entries()) {
    const fields = [...drawn, ...inner].map(([[type, value], form, isKept], index) => {
      const [declared, values] = form(type, value);
      return {
        isKept,
        values,
        name: `f${index}`,
        line: `${declared} f${index} = ${1 + 9 * index};`,
      };
    });
    const message = (some) => `message M${level} { ${some.map(({ line }) => line).join(" ")} }`;
    file.schema = file.schema.replace(";", `; ${message(fields)}`);
    file.later = file.later.replace(";", `; ${message(fields.filter(({ isKept }) => isKept))}`);
    file.value = fc.record(Object.fromEntries(fields.map(({ name, values }) => [name, values])));
    inner = protoForms.map((form) => [[`M${level}`, file.value], form, true]);
  }
  return file;
}

it("exchanges Protobuf with protobufjs, also for a later schema", async () => {
  const field = fc.tuple(
    fc.constantFrom(...protoScalars),
    fc.constantFrom(...protoForms),
    fc.boolean(),
  );
  const cases = fc
    .tuple(fc.array(field, { maxLength: 6 }), fc.array(field, { maxLength: 6 }))
    .map(protoFile)
    .chain((file) => file.value.map((value) => ({ ...file, value })));
  await fc.assert(
    fc.property(cases, ({ later, schema, value }) => {
      const ours = protobuf(schema);
      const written = write(ours, value);
      expect(plain(read(ours, written))).toEqual(plain(value));
      for (const source of [schema, later]) {
        const theirs = protobufjs.parse(source).root.lookupType("M1");
        const decoded = theirs.decode(Buffer.from(written));
        const seen = plain(theirs.toObject(decoded, { longs: String, defaults: true }));
        const reader = protobuf(source);
        expect(plain(read(reader, written, ours))).toEqual(seen);
        expect(plain(read(reader, theirs.encode(decoded).finish()))).toEqual(seen);
      }
    }),
    { numRuns: 150 },
  );
});

it("merges the occurrences of a message, and keeps a key __proto__ as a field", () => {
  const serde = protobuf(`syntax = "proto3";
    message M { M inner = 1; repeated int32 list = 2; map<string, M> named = 3;
      oneof choice { int32 a = 4; int32 b = 5; } }`);
  const named = JSON.parse('{ "__proto__": { "list": [], "named": {} } }');
  const parts = [{ inner: { list: [1], a: 1 } }, { inner: { list: [2], b: 2, named } }];
  const { inner } = read(serde, Buffer.concat(parts.map((part) => write(serde, part))));
  expect(JSON.stringify(inner)).toBe(JSON.stringify({ list: [1, 2], named, b: 2 }));
});

it("writes a value whose getter writes another", () => {
  const serde = avro({ type: "array", items: "string" });
  const items = Object.defineProperty(["a", ""], 1, { get: () => hex(write(serde, ["zzz"])) });
  expect(read(serde, write(serde, items))).toEqual(["a", "02067a7a7a00"]);
});
