import avsc from "avsc";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compare, parse } from "../../test-support/compare.js";
import { avro } from "./avro.js";

const record = (fields, name = "R") => ({ type: "record", name, fields });
const field = (name, type, more = {}) => ({ name, type, ...more });
const suit = (symbols, more = {}) => ({ type: "enum", name: "Suit", symbols, ...more });
const decimal = (precision, scale) =>
  field("a", { type: "bytes", logicalType: "decimal", precision, scale });
const aliased = [field("a", "int"), field("b", "int", { aliases: ["a"] })];

describe("Avro compatibility", () => {
  it.each([
    ["a field with a default", [field("a", "int", { default: 1 })], [], []],
    ["a field without one", [field("a", "int")], [], ["/a"]],
    ["a default of another type", [field("a", ["null", "int"], { default: 1 })], [], ["/a"]],
    ["a promotion", [field("a", ["null", "long"])], [field("a", "int")], []],
    ["a narrowing", [field("a", "int")], [field("a", "long")], ["/a"]],
    ["an alias", [field("b", "int", { aliases: ["a"] })], [field("a", "int")], []],
    ["an alias that names another field", aliased, aliased, []],
    ["an alias whose field is taken", aliased, [field("a", "int")], ["/b"]],
    ["a spelled default", [field("a", "double", { default: "NaN" })], [], []],
    ["a wider decimal", [decimal(12, 2)], [decimal(10, 2)], []],
    ["a narrower decimal", [decimal(10, 2)], [decimal(12, 2)], ["/a"]],
    ["another scale", [decimal(12, 3)], [decimal(10, 2)], ["/a"]],
    [
      "unknown logical types",
      [field("a", { type: "string", logicalType: "varchar" })],
      [field("a", { type: "string", logicalType: "char" })],
      [],
    ],
    ["a lost symbol", [field("a", suit(["A"]))], [field("a", suit(["A", "B"]))], ["/a"]],
    [
      "an enum's default",
      [field("a", suit(["A"], { default: "A" }))],
      [field("a", suit(["B"]))],
      [],
    ],
    ["recursion", [field("a", ["null", "R"])], [field("a", ["null", "R"])], []],
    [
      "a nested field",
      [field("a", record([field("b", "int")], "N"))],
      [field("a", record([], "N"))],
      ["/a/b"],
    ],
    [
      "another unit of time",
      [field("a", { type: "long", logicalType: "timestamp-micros" })],
      [field("a", { type: "long", logicalType: "timestamp-millis" })],
      ["/a"],
    ],
  ])("judges %s", (_, reader, writer, paths) => {
    expect(compare(avro, record(reader), record(writer)).map(({ path }) => path)).toEqual(paths);
  });

  it("lets avsc read old data whenever it finds no incompatibility", async () => {
    const primitive = fc.constantFrom("int", "long", "double", "string", "bytes", "null");
    const simple = fc.oneof(
      primitive,
      fc.uniqueArray(primitive, { minLength: 1, maxLength: 3 }),
      primitive.map((items) => ({ type: "array", items })),
      primitive.map((values) => ({ type: "map", values })),
    );
    const fieldsOf = (type) =>
      fc.uniqueArray(
        fc.record(
          { name: fc.constantFrom("a", "b"), type, default: fc.constantFrom(null, 1, "A", []) },
          { requiredKeys: ["name", "type"] },
        ),
        { selector: ({ name }) => name, maxLength: 2 },
      );
    const named = fc.oneof(
      fc.subarray(["A", "B"], { minLength: 1 }).map((symbols) => suit(symbols)),
      fieldsOf(simple).map((fields) => record(fields, "N")),
    );
    const schema = fc
      .tuple(fieldsOf(simple), fc.option(named))
      .map(([fields, type]) => record(type === null ? fields : [...fields, field("c", type)]));
    const typeOf = (json) => {
      try {
        return avsc.Type.forSchema(json, { wrapUnions: true });
      } catch {
        // avsc refuses a default that does not fit, even if no reader needs it.
        return undefined;
      }
    };
    let compatible = 0;
    for (const [next, old] of await fc.sample(fc.tuple(schema, schema), {
      seed: 1,
      numRuns: 4000,
    })) {
      const [reader, writer] = compare(avro, next, old).length === 0 ? [next, old].map(typeOf) : [];
      if (reader !== undefined && writer !== undefined) {
        compatible++;
        const bytes = writer.toBuffer(writer.random());
        const read = reader.fromBuffer(bytes, reader.createResolver(writer));
        expect(reader.isValid(read), JSON.stringify([next, old])).toBe(true);
      }
    }
    expect(compatible).toBeGreaterThan(100);
  });
});

describe("an Avro schema", () => {
  it("has one canonical text, which keeps 64-bit defaults", () => {
    const text = `{ "fields": [{"default": 9223372036854775807, "type": {"type": "long"}, "name": "a"}],
      "type": "record", "name": "n.R" }`;
    expect(parse(avro, text).canonical).toBe(
      '{"name":"R","namespace":"n","type":"record","fields":[{"name":"a","type":"long","default":9223372036854775807}]}',
    );
  });

  it("may have comments, and names the line of an error", () => {
    expect(parse(avro, '// one\n{"type": /* two */ "int"}').canonical).toBe('"int"');
    expect(() => parse(avro, '{\n  "type": "int",\n}')).toThrow("line 3, column 1");
  });

  it.each([
    ["cut JSON", '{"type":'],
    ["an unknown type", record([field("a", "Missing")])],
    ["a name that holds code", record([field("a;process.exit()", "int")])],
    ["a repeated field", record([field("a", "int"), field("a", "int")])],
    ["a repeated branch", ["int", "int"]],
    ["101 levels", `${'{"type":"array","items":'.repeat(101)}"int"${"}".repeat(101)}`],
    ["endless brackets", "[".repeat(500_000)],
  ])("is refused for %s", (_, schema) => {
    expect(() => parse(avro, schema)).toThrow(expect.objectContaining({ registryCode: 42201 }));
  });
});
