import { describe, expect, it } from "vitest";
import { uuidFromBytes, uuidToBytes } from "./bytes/uuid.js";
import { checkedItem, decodeCbor, encodeCbor } from "./cbor/codec.js";
import { isMillraceError, MillraceError, ProtocolError } from "./errors.js";
import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  type Schema,
  text,
  tuple,
  uuid,
} from "./schema.js";
import { toHex } from "./test-support/fixtures.js";
import { textMap } from "./text-map.js";

const id = "00112233-4455-6677-8899-aabbccddeeff";

/** What another implementation would read. */
const write = <T>(schema: Schema<T>, value: T): unknown => decodeCbor(encodeCbor(value, schema));
/** What is read when another implementation wrote `wire`. */
const read = <T>(schema: Schema<T>, wire: unknown, path: string): T =>
  checkedItem(encodeCbor(wire)).as(schema, path);

function failure(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    return isMillraceError(error) ? error.message : `unexpected ${String(error)}`;
  }
  return "none";
}

describe("integers", () => {
  it.each([
    0,
    1,
    23,
    24,
    255,
    256,
    65_535,
    65_536,
    2 ** 31,
    2 ** 32 - 1,
    2 ** 32,
    2 ** 40 + 1,
    2 ** 53 - 1,
    -1,
    -24,
    -25,
    -256,
    -257,
    -(2 ** 31),
    -(2 ** 31) - 1,
    -(2 ** 32),
    -(2 ** 32) - 1,
    -(2 ** 53) + 1,
  ])("%d goes to the wire as a CBOR integer and comes back a number", (value) => {
    const encoded = encodeCbor(value, integer());
    expect((encoded[0] as number) >> 5).toBe(value < 0 ? 1 : 0);
    expect(checkedItem(encoded).as(integer(), "x")).toBe(value);
  });

  it.each([-0, Number.NaN, 1.5, 2 ** 53, -(2 ** 53), Number.POSITIVE_INFINITY])(
    "%d is refused before it is written",
    (value) => {
      expect(() => write(integer(), value)).toThrow(MillraceError);
    },
  );

  it("are held to their range in both directions", () => {
    const port = integer(0, 65_535);
    expect(failure(() => write(port, 65_536))).toMatch(/INVALID_ARGUMENT/);
    expect(failure(() => read(port, -1, "port"))).toMatch(/INVALID_REQUEST: port: .* 0 to 65535/);
    expect(failure(() => read(port, "1", "port"))).toMatch(/port: expected an integer/);
  });
});

describe("nested schemas", () => {
  const schema = map({
    topics: array(map({ parts: array(tuple({ id: uuid, n: integer(0, 9) })) })),
  });

  it("name the path of what does not fit, reading", () => {
    const problem = (wire: unknown) => failure(() => read(schema, wire, "body"));
    const raw = uuidToBytes(id);
    expect(problem({ topics: [{ parts: [[raw, 1]] }] })).toBe("none");
    expect(
      problem({
        topics: [
          {
            parts: [
              [raw, 1],
              [raw, 10],
            ],
          },
        ],
      }),
    ).toMatch(/: body\/topics\/0\/parts\/1\/n: expected an integer from 0 to 9/);
    expect(problem({ topics: [{ parts: [[raw.subarray(1), 1]] }] })).toMatch(
      /parts\/0\/id: .*UUID/,
    );
    expect(problem({ topics: [{ parts: 3 }] })).toMatch(/body\/topics\/0\/parts: expected a list/);
    expect(problem({ topics: [7] })).toMatch(/body\/topics\/0: expected a map/);
    expect(problem({})).toMatch(/body\/topics: expected a list/);
    expect(problem(null)).toMatch(/body: expected a map/);
  });

  it("name the path of what cannot be written", () => {
    const problem = (n: number, text: string) =>
      failure(() => write(schema, { topics: [{ parts: [{ id: text, n }] }] }));
    expect(problem(1, id)).toBe("none");
    expect(problem(Number.NaN, id)).toMatch(
      /topics\/0\/parts\/0\/n: expected a safe integer, got NaN/,
    );
    expect(problem(1, "nonsense")).toMatch(/topics\/0\/parts\/0\/id: expected a UUID/);
  });

  it("ignore unknown keys and trailing elements, and fill in what is absent", () => {
    const shape = map({ a: integer(), pair: tuple({ x: integer(), y: optional(text(), "none") }) });
    expect(read(shape, { a: 1, pair: [2], later: true }, "")).toEqual({
      a: 1,
      pair: { x: 2, y: "none" },
    });
    expect(read(shape, { a: 1, pair: [2, "two", 3, 4] }, "").pair).toEqual({ x: 2, y: "two" });
  });

  it("read the keys of a map in any order, with unknown ones between them", () => {
    const shape = map({ a: integer(), b: text(), c: optional(integer(), 7), d: nullable(text()) });
    const wire = { later: [1, { a: 2 }], b: "b", more: "a", a: 1, last: new Uint8Array(3) };
    expect(read(shape, wire, "")).toEqual({ a: 1, b: "b", c: 7, d: null });
    expect(read(shape, { d: "d", c: 3, b: "b", a: 1 }, "")).toEqual({ a: 1, b: "b", c: 3, d: "d" });
  });

  it("do not take inherited properties for fields", () => {
    expect(() => read(map({ toString: text() }), {}, "")).toThrow(ProtocolError);
  });
});

describe("leaves", () => {
  it.each([
    ["text", () => read(text(3), "four", "p")],
    ["bytes", () => read(bytes(1), new Uint8Array(2), "p")],
    ["boolean", () => read(boolean, 1, "p")],
    ["oneOf", () => read(oneOf("a", "b"), "c", "p")],
    ["array", () => read(array(text(), 1), ["a", "b"], "p")],
    ["textMap", () => read(textMap, { a: 1 }, "p")],
    ["textMap of a list", () => read(textMap, [], "p")],
    ["tuple", () => read(tuple({ a: text() }), { a: "a" }, "p")],
  ])("%s refuses what it is not", (_, action) => {
    expect(failure(action)).toMatch(/INVALID_REQUEST: p/);
  });

  it.each<[string, () => unknown]>([
    ["text too long", () => write(text(3), "four")],
    ["text that is none", () => write(text(), undefined as never)],
    ["half a surrogate pair", () => write(text(), "a\ud800b")],
    ["half a surrogate pair in a map", () => write(textMap, { a: "\udc00" })],
    ["a key that no receiver takes", () => write(textMap, { constructor: "1" } as never)],
    ["a key too long", () => write(textMap, { ["k".repeat(1025)]: "1" })],
    ["a map's value that is no text", () => write(textMap, { a: 1 as never })],
    ["bytes too long", () => write(bytes(1), new Uint8Array(2))],
    ["a boolean that is none", () => write(boolean, undefined as never)],
    ["a text outside the set", () => write(oneOf("a"), "b" as never)],
    ["a list too long", () => write(array(text(), 1), ["a", "b"])],
    ["a map that is none", () => write(map({ a: text() }), null as never)],
    ["a field that is missing", () => write(map({ a: text() }), {} as never)],
  ])("%s is refused before it is written", (_, action) => {
    expect(failure(action)).toMatch(/^INVALID_ARGUMENT: .*expected/);
  });

  it("an optional or nullable field that is left out is written as what it reads as", () => {
    const shape = map({ a: optional(integer(), 7), b: nullable(text()) });
    expect(write(shape, {} as never)).toEqual({ a: 7, b: null });
    expect(write(text(), "\ud83d\ude00")).toBe("\ud83d\ude00");
  });

  it("nullable passes null both ways", () => {
    expect(write(nullable(text()), null)).toBeNull();
    expect(read(nullable(text()), null, "")).toBeNull();
    expect(read(nullable(text()), "x", "")).toBe("x");
  });
});

describe("UUIDs", () => {
  it("turn into bytes and back, upper case accepted", () => {
    expect(toHex(uuidToBytes(id))).toBe("00112233445566778899aabbccddeeff");
    expect(uuidFromBytes(uuidToBytes(id.toUpperCase()))).toBe(id);
  });

  it("are told apart, also when they end alike, however often they come", () => {
    const other = id.replace("0", "1");
    const wire = [id, other, other, id].map(uuidToBytes);
    const ids = array(uuid);
    expect(read(ids, wire, "")).toEqual([id, other, other, id]);
    expect(write(ids, [other, id, id.toUpperCase()])).toEqual([wire[1], wire[0], wire[0]]);
    expect(failure(() => read(uuid, wire[0]?.subarray(1), ""))).toMatch(/a UUID/);
  });

  it.each([
    "",
    "x",
    id.slice(1),
    `${id}0`,
    id.replace("-", "0"),
    id.replaceAll("-", ""),
    id.replace("0", "g"),
    id.replace("a", "ｆ"),
  ])("refuse %j", (bad) => {
    expect(() => uuidToBytes(bad)).toThrow(/UUID/);
  });
});
