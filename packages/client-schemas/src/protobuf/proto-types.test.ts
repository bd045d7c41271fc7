import { builtInFiles, finish, parseProto } from "@millrace/schema-formats";
import { describe, expect, it } from "vitest";
import { loadJsonCodec } from "../internal/json-codec.js";
import { protobuf } from "./index.js";

const file = (body) => `syntax = "proto3"; ${body}`;
const codecOf = (schema, options = {}) => protobuf(schema, options)["~codec"];
function roundTrip(schema, value, options = {}) {
  const codec = codecOf(schema, options);
  return codec.readerOf(codec.source)(codec.write(value), codec.indexes);
}

describe("built-in files", () => {
  it.each([...builtInFiles()])("%s can be imported without a reference", (path, text) => {
    const { enums, messages, name } = finish(parseProto(text));
    const fields = [...messages, ...enums].map(
      (type, index) => `repeated ${name}.${type.name} f${index} = ${index + 1};`,
    );
    const schema = file(`import "${path}"; message M { ${fields.join("")} }`);
    expect(roundTrip(schema, {})).toHaveProperty("f0", []);
  });

  it("give their fields the names and types of Google's files", () => {
    const schema = file('import "google/type/money.proto"; message M { google.type.Money m = 1; }');
    const value = { m: { currency_code: "EUR", units: 5n, nanos: 0 } };
    expect(codecOf(schema).write(value)).toEqual(Uint8Array.of(10, 7, 10, 3, 69, 85, 82, 16, 5));
    expect(roundTrip(schema, value)).toEqual(value);
  });

  it("take both names for the fields of a Value, and return camel case", () => {
    const schema = file(
      'import "google/protobuf/struct.proto"; message M { google.protobuf.Value v = 1; }',
    );
    for (const v of [{ string_value: "x" }, { stringValue: "x" }]) {
      expect(roundTrip(schema, { v })).toEqual({ v: { stringValue: "x" } });
    }
    expect(() => roundTrip(schema, { v: { string_value: "x", stringValue: "y" } })).toThrow(
      "oneof",
    );
  });
});

describe("a declared map entry type", () => {
  const schema = file(`message M {
    repeated LabelsEntry labels = 1;
    message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }
    message Paid { int32 cents = 1; }
  }`);

  it("is a list for a program and an object in JSON, and takes both", async () => {
    const list = [{ key: "a", value: "b" }];
    const { fromJson, toJson } = await loadJsonCodec(codecOf(schema).source);
    for (const labels of [list, { a: "b" }]) {
      expect(roundTrip(schema, { labels })).toEqual({ labels: list });
      expect(toJson(fromJson(JSON.stringify({ labels })), [0])).toBe('{"labels":{"a":"b"}}');
    }
  });

  it("has a position, which no record names", async () => {
    const { toJson } = await loadJsonCodec(codecOf(schema).source);
    expect(codecOf(schema, { message: "Paid" }).indexes).toEqual([0, 1]);
    expect(toJson(Uint8Array.of(8, 5), [0, 1])).toBe('{"cents":5}');
    expect(toJson(Uint8Array.of(8, 5), [0, 0])).toBe('{"cents":5}');
  });
});

describe("a reader's schema", () => {
  it.each([
    ["proto2 without labels", "message M { int32 a = 1; }", { a: 0 }],
    ["an edition", 'edition = "2023"; message M { int32 a = 1; reserved b; }', { a: 0 }],
    ["an unused group", "message M {} message N { optional group G = 1 {} }", {}],
    [
      "an unused unknown type",
      'import "x.proto"; message M {} message N { optional X x = 1; }',
      {},
    ],
    ["an extension", "message M { extensions 5; } extend M { optional int32 e = 5; }", { ".e": 1 }],
    [
      "names that differ in style",
      file("message M { bool a_b = 1; bool aB = 2; }"),
      { a_b: true, aB: false },
    ],
  ])("may have %s", (_, schema, value) => {
    expect(roundTrip(schema, value)).toEqual(value);
  });

  it("follows an edition's implicit presence", () => {
    const schema = `edition = "2023"; option features.field_presence = IMPLICIT;
      message M { int32 a = 1; int32 b = 2 [features.field_presence = EXPLICIT]; }`;
    expect(roundTrip(schema, {})).toEqual({ a: 0 });
  });

  it("may list its references side by side", () => {
    const references = [
      { name: "b.proto", schema: file('package p; import "a.proto"; message B { A a = 1; }') },
      { name: "a.proto", schema: file("package p; message A { int32 n = 1; }") },
    ];
    const schema = file('import "b.proto"; message M { p.B b = 1; }');
    expect(roundTrip(schema, { b: { a: {} } }, { references })).toEqual({ b: { a: { n: 0 } } });
    expect(() => codecOf(schema)).toThrow("p.B is not defined");
  });

  it("may reach two versions of one file", () => {
    const holder = (name, type) => ({
      name: `${name}.proto`,
      schema: file(`import "v.proto"; message ${name} { V v = 1; }`),
      references: [{ name: "v.proto", schema: file(`message V { ${type} x = 1; }`) }],
    });
    const schema = file('import "A.proto"; import "B.proto"; message M { A a = 1; B b = 2; }');
    const value = { a: { v: { x: 1 } }, b: { v: { x: "one" } } };
    const references = [holder("A", "int32"), holder("B", "string")];
    expect(roundTrip(schema, value, { references })).toEqual(value);
  });

  it("may only re-export another file", () => {
    const schema = file('import public "google/type/decimal.proto";');
    expect(roundTrip(schema, { value: "1.5" })).toEqual({ value: "1.5" });
  });

  it("may be a long chain of messages", () => {
    const chain = Array.from({ length: 10_000 }, (_, n) => `message M${n} { M${n + 1} m = 1; }`);
    expect(roundTrip(file(`${chain.join("")} message M10000 {}`), { m: {} })).toEqual({ m: {} });
  });
});
