import { finish } from "@millrace/schema-formats";
import * as fc from "fast-check";
import protobufjs from "protobufjs";
import { describe, expect, it } from "vitest";
import { compare, compareParsed, normalized, parse } from "../../test-support/compare.js";
import { protobuf } from "./protobuf.js";

const file = (body, rest = "") => `syntax = "proto3"; message M { ${body} } ${rest}`;
const declaredMap = (type) =>
  `repeated AEntry a = 1; message AEntry { option map_entry = true; string key = 1; ${type} value = 2; }`;

describe("Protobuf compatibility", () => {
  it.each([
    ["new, removed and renamed fields", "int32 c = 1; bool d = 3;", "int32 a = 1; bool b = 2;", []],
    ["a widening", "int64 a = 1;", "int32 a = 1;", []],
    ["a narrowing", "int32 a = 1;", "int64 a = 1;", ["M.a"]],
    ["a list that becomes one value", "int32 a = 1;", "repeated int32 a = 1;", ["M.a"]],
    ["a map's value", "map<string, bool> a = 1;", "map<string, string> a = 1;", ["M.a"]],
    ["a removed message", "", "message N {}", ["M.N"]],
    [
      "two fields in one oneof",
      "oneof o { bool a = 1; bool b = 2; }",
      "bool a = 1; bool b = 2;",
      ["M.b"],
    ],
    [
      "a renamed oneof that loses a field",
      "oneof p { bool a = 1; }",
      "oneof o { bool a = 1; bool b = 2; }",
      ["M.b"],
    ],
    [
      "a dissolved oneof that loses a field",
      "bool a = 1;",
      "oneof o { bool a = 1; bool b = 2; }",
      ["M.b"],
    ],
    ["a removed oneof", "", "oneof o { bool a = 1; bool b = 2; }", []],
    ["a map that gets an entry type", declaredMap("string"), "map<string, string> a = 1;", []],
    ["a map that loses its entry type", "map<string, string> a = 1;", declaredMap("string"), []],
    ["an entry type's value", declaredMap("bool"), declaredMap("string"), ["M.a"]],
    ["recursion", "M a = 1;", "M a = 1;", []],
  ])("judges %s", (_, reader, writer, paths) => {
    expect(compare(protobuf, file(reader), file(writer)).map(({ path }) => path)).toEqual(paths);
  });

  it("compares imported messages", () => {
    const holder = (type) =>
      parse(
        protobuf,
        file("p.N n = 1;", 'import "n.proto";'),
        new Map([["n.proto", parse(protobuf, `package p; message N { optional ${type} a = 1; }`)]]),
      );
    expect(compareParsed(protobuf, holder("bool"), holder("string"))).toMatchObject([
      { path: "p.N.a" },
    ]);
  });

  it("follows a message into another package, and compares its fields", () => {
    const imported = parse(
      protobuf,
      file("p.N n = 1;", 'import "n.proto";'),
      new Map([["n.proto", parse(protobuf, "package p; message N { optional bool a = 1; }")]]),
    );
    const own = (type) => parse(protobuf, file("N n = 1;", `message N { ${type} a = 1; }`));
    expect(compareParsed(protobuf, own("bool"), imported)).toEqual([]);
    expect(compareParsed(protobuf, own("string"), imported)).toMatchObject([{ path: "N.a" }]);
  });

  it("lets protobufjs read the same values whenever it finds no incompatibility", async () => {
    const samples = {
      ...{ int32: -5, int64: -(2 ** 40), uint32: 2 ** 32 - 1, uint64: 2 ** 40, sint32: -7 },
      ...{ sint64: -(2 ** 40), fixed32: 2 ** 32 - 1, sfixed32: -1, bool: true, double: 0.5 },
      ...{ string: "é", bytes: Buffer.of(0xff) },
    };
    const field = fc.record({
      type: fc.constantFrom(...Object.keys(samples)),
      label: fc.constantFrom("", "repeated", "oneof"),
    });
    const messages = fc.array(field, { minLength: 1, maxLength: 2 });
    const pool = (await fc.sample(messages, { seed: 1, numRuns: 150 })).map((fields) => {
      const lines = (isInOneof) =>
        fields
          .map(({ label, type }, at) =>
            (label === "oneof") === isInOneof
              ? `${isInOneof ? "" : label} ${type} f${at} = ${at + 1};`
              : "",
          )
          .join("");
      const text = file(lines(false) + (lines(true) && `oneof o { ${lines(true)} }`));
      const chosen = fields.findIndex(({ label }) => label === "oneof");
      const value = Object.fromEntries(
        fields
          .map(({ label, type }, at) => [
            `f${at}`,
            label === "repeated" ? [samples[type], samples[type]] : samples[type],
          ])
          .filter((_, at) => fields[at].label !== "oneof" || at === chosen),
      );
      return {
        text,
        value,
        parsed: parse(protobuf, text),
        type: protobufjs.parse(text).root.lookupType("M"),
      };
    });
    const plain = (value) =>
      [value]
        .flat()
        .map((each) =>
          typeof each === "string" || each instanceof Uint8Array
            ? Buffer.from(each).toString("hex")
            : Number(each),
        );
    let compatible = 0;
    for (const reader of pool) {
      for (const writer of pool) {
        if (compareParsed(protobuf, reader.parsed, writer.parsed).length === 0) {
          compatible++;
          const read = reader.type.decode(writer.type.encode(writer.value).finish());
          for (const name of Object.keys(writer.value).filter(
            (each) => each in reader.type.fields,
          )) {
            expect(plain(read[name]), reader.text + writer.text).toEqual(plain(writer.value[name]));
          }
        }
      }
    }
    expect(compatible).toBeGreaterThan(2 * pool.length);
  });
});

describe("a Protobuf schema", () => {
  it.each([
    `syntax = "proto3"; package a.b; import public "google/protobuf/timestamp.proto";
     option java_package = "x.y"; option optimize_for = SPEED;
     message M { reserved 9, 20 to max; reserved "old"; optional int32 a = 1 [deprecated = true];
       map<string, N> by_name = 2; oneof o { google.protobuf.Timestamp t = 3; E e = 4; }
       message N { string s = 1 [json_name = "S"]; } }
     enum E { A = 0; B = -1; } service S { rpc Get (M) returns (stream M.N); }`,
    `message M { required string a = 1 [default = "q\\"\\n"]; extensions 100 to 199; }
     extend M { optional sint32 b = 100 [default = -3]; }`,
  ])("is the same after a round trip through its descriptor", (text) => {
    const parsed = parse(protobuf, text);
    expect(normalized(parse(protobuf, finish(parsed.serialized())))).toBe(normalized(parsed));
    expect(parse(protobuf, parsed.canonical).canonical).toBe(parsed.canonical);
    expect(() => protobufjs.parse(parsed.canonical)).not.toThrow();
  });

  it.each([
    ["white space in a name", file("M\n .N a = 1; M . N b = 2; message N {}"), "M.N b = 2;"],
    [
      "a nested type of descriptor.proto",
      file(
        "google.protobuf.FieldDescriptorProto.Type a = 1;",
        'import "google/protobuf/descriptor.proto";',
      ),
      "FieldDescriptorProto.Type a = 1;",
    ],
    ["adjacent strings", file('reserved "a" "b";'), 'reserved "ab";'],
    ["an extension inside an option", file("bool a = 1 [(x).(y).z = 1];"), "[(x).(y).z = 1]"],
  ])("may have %s", (_, schema, printed) => {
    expect(parse(protobuf, schema).canonical).toContain(printed);
  });

  it("keeps only those entry types of a descriptor that stand before a message", () => {
    const throughDescriptor = (body) =>
      parse(protobuf, finish(parse(protobuf, file(body)).serialized()));
    const plain = parse(protobuf, file("map<string, bool> a = 1; message N {}")).canonical;
    expect(throughDescriptor(`message N {} ${declaredMap("bool")}`).canonical).toBe(plain);
    const counted = throughDescriptor(`${declaredMap("bool")} message N {}`);
    expect(counted.canonical).toMatch(/message AEntry.*message N/s);
    expect(counted.withoutMapEntries()).toBe(plain);
  });

  it("keeps 100 levels through its descriptor", () => {
    const deep = parse(
      protobuf,
      "message M { optional bool a = 1 [lazy = true];".repeat(100) + "}".repeat(100),
    );
    expect(parse(protobuf, finish(deep.serialized())).canonical).toBe(deep.canonical);
  });

  it.each([
    ["an edition", 'edition = "2023";'],
    ["a group", "message M { optional group G = 1 {} }"],
    ["a cut text", "message M { int32 a = "],
    ["an open comment", "/* message"],
    ["an unknown type", file("N a = 1;")],
    ["an import without a reference", file("", 'import "https://schemas.invalid/a.proto";')],
    ["a repeated number", file("bool a = 1; bool b = 1;")],
    ["a reserved number", file("reserved 1 to 3; bool a = 2;")],
    ["a damaged descriptor", "/////w=="],
    ["101 levels", "message M {".repeat(101) + "}".repeat(101)],
  ])("is refused for %s", (_, schema) => {
    expect(() => parse(protobuf, schema)).toThrow(expect.objectContaining({ registryCode: 42201 }));
  });
});
