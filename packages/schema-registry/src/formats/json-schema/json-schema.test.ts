import { Ajv } from "ajv";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compare, compareParsed, normalized, parse } from "../../test-support/compare.js";
import { jsonSchema } from "./json-schema.js";
import { matches, readPattern } from "./name-patterns.js";

const [string, number, integer] = ["string", "number", "integer"].map((type) => ({ type }));
const open = (properties, more = {}) => ({ type: "object", properties, ...more });
const closed = (properties, more = {}) =>
  open(properties, { additionalProperties: false, ...more });
const tagged = (tag) => open({ tag: { const: tag } }, { required: ["tag"] });
const upTo = (maximum) => `{"type":"integer","maximum":${maximum}}`;
const tree = (value) => closed({ value, next: { $ref: "#" } });
const extensible = (properties, patterns = {}) =>
  closed(properties, { patternProperties: { "^x-": string, ...patterns } });
const $schema = "https://json-schema.org/draft/2020-12/schema";
const sealed = (properties) => open(properties, { $schema, unevaluatedProperties: false });
const short = { type: "string", maxLength: 2 };
const besideRef = (more) => ({
  definitions: { s: string },
  $ref: "#/definitions/s",
  maxLength: 2,
  ...more,
});

describe("JSON Schema compatibility", () => {
  it.each([
    ["a new property of a closed object", closed({ a: string }), closed({}), []],
    ["a new property of an open object", open({ a: string }), open({}), ["/a"]],
    ["a removed property of a closed object", closed({}), closed({ a: string }), ["/a"]],
    ["a new requirement", open({}, { required: ["a"] }), open({}), ["/a"]],
    ["a wider type", { anyOf: [number, { type: "null" }] }, integer, []],
    ["a narrower item", { items: integer }, { items: number }, ["/*"]],
    [
      "a new branch with a tag",
      { oneOf: [tagged("a"), tagged("b")] },
      { oneOf: [tagged("a")] },
      [],
    ],
    ["overlapping branches", { oneOf: [number, integer] }, integer, ["/"]],
    ["a lower bound above 2^53", upTo(2n ** 53n), upTo(2n ** 53n + 1n), ["/"]],
    ["an unchanged bound above 2^53", upTo(2n ** 63n - 1n), upTo(2n ** 63n - 1n), []],
    ["a bound raised above 2^53", upTo(2n ** 63n - 1n), upTo(2n ** 31n), []],
    ["a changed pattern", { pattern: "a" }, { pattern: "b" }, ["/"]],
    ["an unchanged not", { not: string, minimum: 0 }, { not: string, minimum: 1 }, []],
    ["a changed not", { not: string }, { not: number }, ["/"]],
    ["a narrower not", { not: integer }, { not: number }, []],
    ["a wider not", { not: number }, { not: integer }, ["/"]],
    [
      "a dropped dependency",
      { dependencies: { a: ["b"] } },
      { dependencies: { a: ["b", "c"], d: {} } },
      [],
    ],
    [
      "a new dependency",
      { dependencies: { a: ["b", "c"] } },
      { dependencies: { a: ["b"] } },
      ["/"],
    ],
    ["a new property beside a pattern", extensible({ b: integer }), extensible({}), []],
    ["a new property under a pattern", extensible({ "x-b": integer }), extensible({}), ["/x-b"]],
    [
      "a property that becomes a pattern",
      extensible({}, { "^y-": integer }),
      extensible({ "y-a": integer }),
      [],
    ],
    ["a new property beside unevaluatedProperties", sealed({ a: string }), sealed({}), []],
    ["a removed one beside unevaluatedProperties", sealed({}), sealed({ a: string }), ["/a"]],
    ["a keyword beside $ref in draft 7", short, besideRef({}), ["/"]],
    ["a keyword beside $ref in draft 2020-12", short, besideRef({ $schema }), []],
    ["wider recursion", tree(number), tree(integer), []],
    ["narrower recursion", tree(integer), tree(number), ["/value"]],
  ])("judges %s", (_, reader, writer, paths) => {
    expect(compare(jsonSchema, reader, writer).map(({ path }) => path)).toEqual(paths);
  });

  it("names the pattern that may match a new property", () => {
    const patterns = { "^[a-z]+$": string };
    expect(
      compare(jsonSchema, extensible({ b: integer }, patterns), extensible({}, patterns)),
    ).toEqual([{ path: "/b", reason: expect.stringContaining("pattern ^[a-z]+$ may match") }]);
  });

  it("decides about a pattern only as a regular expression does", async () => {
    const words = (units) =>
      fc.array(fc.constantFrom(...units), { maxLength: 4 }).map((all) => all.join(""));
    const pattern = words(["^", "a", "b", "\\.", ".", "a*", "b?", "a{0}", "|", "$", ".*", "[ab]"]);
    const decides = (source, name) => {
      const actual = new RegExp(source).test(name);
      return (matches(readPattern(source), name) ?? actual) === actual;
    };
    await fc.assert(fc.property(pattern, words(["a", "b", "."]), decides), { numRuns: 5000 });
  });

  it("refuses what takes too long to compare", () => {
    const allOf = Array.from({ length: 40 }, (_, n) => ({
      anyOf: [{ minimum: n }, { maximum: n }],
    }));
    expect(compare(jsonSchema, { minLength: 0 }, { allOf })).toEqual([
      { path: "/", reason: expect.stringContaining("cannot be compared") },
    ]);
  });

  it("lets Ajv accept old data whenever it finds no incompatibility", async () => {
    const scalars = [null, true, false, -1, 0, 0.5, 1, 2, "", "a", "bb"];
    const members = [null, 0, 0.5, 2, "a", {}, { a: 1 }];
    const pairs = members.flatMap((a) => members.flatMap((b) => [[a, b], { a, b }]));
    const values = [
      ...scalars,
      [],
      {},
      ...pairs,
      ...members.flatMap((a) => [[a], { a }, { b: a }, { c: a }]),
    ];
    const small = fc.integer({ min: 0, max: 2 });
    const { schema } = fc.letrec((tie) => {
      const sub = fc.oneof(
        { maxDepth: 2, depthIdentifier: "schema" },
        fc.constantFrom(true, false, string, number, integer),
        tie("schema"),
      );
      const list = fc.array(sub, { minLength: 1, maxLength: 2 });
      const keywords = {
        type: fc.subarray(["null", "integer", "number", "string", "array", "object"], {
          minLength: 1,
        }),
        enum: fc.subarray([...scalars, { a: 0 }], { minLength: 1 }),
        ...{ minimum: small, exclusiveMaximum: small, maxLength: small, minItems: small },
        ...{ maxItems: small, minProperties: small, multipleOf: fc.constantFrom(0.5, 1, 2) },
        ...{ anyOf: list, oneOf: list, allOf: list, not: sub, items: fc.oneof(sub, list) },
        ...{ additionalItems: sub, additionalProperties: sub, required: fc.subarray(["a", "b"]) },
        properties: fc.dictionary(fc.constantFrom("a", "b"), sub, { maxKeys: 2 }),
        patternProperties: fc.dictionary(fc.constantFrom("a", "^a", "^b", "[bc]"), sub, {
          maxKeys: 2,
        }),
      };
      const entry = fc.oneof(
        ...Object.entries(keywords).map(([key, value]) => fc.tuple(fc.constant(key), value)),
      );
      return { schema: fc.array(entry, { minLength: 1, maxLength: 3 }).map(Object.fromEntries) };
    });
    const ajv = new Ajv({ strict: false, validateSchema: false });
    const pool = (await fc.sample(schema, { seed: 1, numRuns: 250 })).map((json) => {
      const validate = ajv.compile(json);
      return {
        json,
        parsed: parse(jsonSchema, json),
        accepts: values.map((value) => validate(value)),
      };
    });
    let compatible = 0;
    for (const reader of pool) {
      for (const writer of pool) {
        if (compareParsed(jsonSchema, reader.parsed, writer.parsed).length === 0) {
          compatible++;
          const lost = values.filter((_, at) => writer.accepts[at] && !reader.accepts[at]);
          if (lost.length > 0) {
            expect({ reader: reader.json, writer: writer.json, lost }).toBeUndefined();
          }
        }
      }
    }
    expect(compatible).toBeGreaterThan(4 * pool.length);
  });
});

describe("a JSON Schema", () => {
  it("follows a $ref into a referenced schema", () => {
    const holder = (type) =>
      parse(
        jsonSchema,
        open({ a: { $ref: "other.json#/$defs/id" } }),
        new Map([["other.json", parse(jsonSchema, { $defs: { id: type } })]]),
      );
    expect(compareParsed(jsonSchema, holder(integer), holder(string))).toMatchObject([
      { path: "/a" },
    ]);
  });

  it.each([
    "http://json-schema.org/draft-04/schema#",
    "http://json-schema.org/draft-07/schema#",
    "https://json-schema.org/draft/2019-09/schema",
    "https://json-schema.org/draft/2020-12/schema",
  ])("is checked against %s", ($schema) => {
    expect(normalized(parse(jsonSchema, { type: "string", $schema }))).toBe(
      JSON.stringify({ $schema, type: "string" }),
    );
    expect(() => parse(jsonSchema, { $schema, type: "text" })).toThrow("/type");
  });

  it.each([
    ["a number", "5"],
    ["too many subschemas", { allOf: Array(50_000).fill({}) }],
    ["an address without a reference", { $ref: "https://schemas.invalid/a.json" }],
    ["a cyclic $ref", { definitions: { a: { $ref: "#" } }, allOf: [{ $ref: "#/definitions/a" }] }],
    ["101 levels", `${'{"items":'.repeat(100)}{}${"}".repeat(100)}`],
  ])("is refused for %s", (_, schema) => {
    expect(() => parse(jsonSchema, schema)).toThrow(
      expect.objectContaining({ registryCode: 42201 }),
    );
  });
});
