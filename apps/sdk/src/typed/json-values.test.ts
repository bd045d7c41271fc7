import { runInNewContext } from "node:vm";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { cbor } from "./cbor-serde.js";
import { json, nullable, toOutcomeSerde, toSerde } from "./serde.js";

const read = (serde, text) => toSerde(serde).deserialize(new TextEncoder().encode(text));
const ID = 9_007_199_254_740_993n;

class Money {
  #cents = 500;
  get cents() {
    return this.#cents;
  }
}

function refusalOf(work) {
  try {
    work();
  } catch (error) {
    return error;
  }
  throw new Error("the value was accepted");
}

describe("writing JSON", () => {
  it.each([
    ["a Buffer", Buffer.from("pdf")],
    ["a Uint8Array", Uint8Array.of(1)],
    ["an Error", new Error("declined")],
    ["an Error with fields", Object.assign(new TypeError("declined"), { code: 1 })],
    ["an Error of another realm", runInNewContext('new Error("declined")')],
    ["a Blob", new Blob(["pdf"])],
    ["private fields", new Money()],
    ["inherited private fields", new (class extends Money {})()],
    ["an invalid Date", new Date(Number.NaN)],
    ["a Map with a field", Object.assign(new Map([[1, 2]]), { name: "m" })],
    ["a Map from toJSON", { toJSON: () => new Map() }],
    ["an iterator", [1].values()],
    ["a symbol", Symbol("s")],
    ["NaN", Number.NaN],
  ])("refuses %s, and names its place", (_, field) => {
    const { issues } = refusalOf(() => json().serialize({ a: {}, items: [1, { field }] }));
    expect(issues).toMatchObject([{ path: ["items", "1", "field"] }]);
  });

  it.each([
    ["URLSearchParams", new URLSearchParams("a=1")],
    ["Headers", new Headers({ a: "1" })],
  ])("refuses %s, unless the runtime gives it a toJSON, as Bun does", (_, field) => {
    const write = () => json().serialize({ field });
    if ("toJSON" in field) {
      expect(JSON.parse(write())).toEqual({ field: { a: "1" } });
    } else {
      expect(refusalOf(write).issues).toMatchObject([{ path: ["field"] }]);
    }
  });

  it("writes null for undefined and for a function in a list", () => {
    const serde = json<[number, undefined, () => void]>();
    const value = read(serde, serde.serialize([1, undefined, () => {}]));
    expect(value).toEqual([1, null, null]);
  });

  it.each([
    ["json()", json()],
    ["nullable(json())", nullable(json())],
    ["a validator", z.array(z.unknown())],
  ])("stores an Error in an outcome of %s, and still refuses bytes", (_, like) => {
    const errors = [
      Object.assign(new TypeError("declined"), { code: "E_CARD", request: { token: "secret" } }),
      runInNewContext('new Error("elsewhere")'),
      new DOMException("too slow", "TimeoutError"),
      // As the errors of axios do, it prints its request.
      Object.assign(new Error("refused"), { toJSON: () => ({ headers: { token: "secret" } }) }),
    ];
    const serde = toOutcomeSerde(like);
    expect(read(serde, serde.serialize([...errors, ID]))).toEqual([
      { name: "TypeError", message: "declined", code: "E_CARD" },
      { name: "Error", message: "elsewhere" },
      { name: "TimeoutError", message: "too slow", code: 23 },
      { name: "Error", message: "refused" },
      ID,
    ]);
    const withBytes = [errors[0], Uint8Array.of(1)];
    expect(refusalOf(() => serde.serialize(withBytes)).issues[0].path).toEqual(["1"]);
    expect(refusalOf(() => toSerde(like).serialize(errors)).issues[0].path).toEqual(["0"]);
  });

  it("passes what loses nothing", () => {
    class Point {
      x = 1;
      move = () => {};
    }
    class Declined extends Error {
      toJSON() {
        return { message: this.message };
      }
    }
    const value = {
      at: new Date(0),
      url: new URL("https://example.com/"),
      point: new Point(),
      marker: new (class Ping {})(),
      error: new Declined("no"),
      empty: [Object.create(null), runInNewContext("({})"), null],
      missing: undefined,
    };
    expect(JSON.parse(json().serialize(value))).toEqual(JSON.parse(JSON.stringify(value)));
  });

  it("writes a bigint as digits, and leaves strings that look like its mark", () => {
    const value = { id: ID, small: [-5n], texts: ["~1", "~~2", '"~~~3', "4"], "~5": 1 };
    expect(read(json(), json().serialize(value))).toEqual({ ...value, small: [-5] });
    expect(json().serialize(ID)).toBe("9007199254740993");
  });

  it("has a sibling in CBOR, which refuses hidden content too", () => {
    expect(refusalOf(() => cbor().serialize([new Money()])).name).toBe("InvalidDataError");
    const kept = { at: new Date(0), pattern: /a/, set: new Set([1]) };
    expect(cbor().deserialize(cbor().serialize(kept))).toEqual(kept);
  });
});

describe("reading JSON", () => {
  it("returns a bigint only where a number would change the digits", () => {
    const text = `[${ID},-${ID},${2 ** 60},${2n ** 60n},1e300,0.30000000000000004,"${ID}"]`;
    expect(read(json(), text)).toEqual([ID, -ID, 2 ** 60, 2n ** 60n, 1e300, 0.1 + 0.2, `${ID}`]);
  });

  it("keeps the digits of every integer", () => {
    for (let value = 7n; value < 10n ** 40n; value = value * 3n + (value % 2n)) {
      for (const each of [value, 10n ** BigInt(String(value).length)]) {
        expect(BigInt(String(read(json(), json().serialize({ each })).each))).toBe(each);
      }
    }
  });

  it("finds a large integer at every place of the text", () => {
    for (let length = 0; length < 40; length++) {
      const value = ["1".repeat(length % 16) + "x".repeat(length), ID];
      expect(read(json(), json().serialize(value))).toEqual(value);
      expect(read(json(), `${" ".repeat(length)}${ID}`)).toBe(ID);
    }
  });

  it("keeps a member named __proto__ as a member", () => {
    expect(Object.entries(read(json(), `{"__proto__":${ID}}`))).toEqual([["__proto__", ID]]);
  });

  const fields = { id: z.coerce.bigint(), amount: z.number() };
  it.each([
    ["an object", z.object(fields)],
    ["a union, which names no member", z.union([z.string(), z.object(fields)])],
    [
      "a conversion that throws",
      z.object({ ...fields, amount: z.preprocess((it) => +it, z.any()) }),
    ],
  ])("gives a number only to the member that needs one, in %s", (_, schema) => {
    const text = `{"id":${ID},"amount":1000000000000000000}`;
    expect(read(schema, text)).toEqual({ id: ID, amount: 1e18 });
    expect(toSerde(schema).serialize({ id: ID, amount: 1e18 })).toBe(text);
  });

  it("gives a number back to a validator that hides its refusal", () => {
    const amount = z.number().catch(0);
    const schema = z.object({ id: z.coerce.bigint(), strict: z.bigint(), amount });
    const value = { id: BigInt(String(2 ** 60)), strict: 10n ** 18n, amount: 2 ** 60 };
    expect(read(schema, json().serialize({ ...value, unread: 1e18 }))).toEqual(value);
    const amounts = Array(500).fill(1e20);
    expect(read(z.array(amount), JSON.stringify(amounts))).toEqual(amounts);
    const ids = z.object({ id: z.coerce.bigint(), amount });
    expect(read(ids, `{"id":${ID},"amount":${2 ** 60}}`)).toEqual({ id: ID, amount: 2 ** 60 });
    const hex = z.union([z.number(), z.bigint().transform((id) => `#${id.toString(16)}`)]);
    expect(read(hex, `${ID}`)).toBe("#20000000000001");
  });

  it.each([
    ["a number", z.number()],
    ["a coercion", z.coerce.number()],
    ["a fallback", z.number().catch(0)],
    ["a union", z.union([z.string(), z.number()])],
    ["a conversion that throws", z.preprocess((it) => +it, z.any())],
  ])("refuses an integer that %s would round, and no other", (_, amount) => {
    const schema = z.object({ id: z.coerce.bigint(), amounts: z.array(amount) });
    const textOf = (last) => `{"id":${ID},"amounts":[1,${last}]}`;
    expect(refusalOf(() => read(schema, textOf(ID + 2n))).issues).toEqual([
      { path: ["amounts", 1], message: expect.stringContaining(`${ID + 2n}`) },
    ]);
    // The number 2^53 is also what the id would be rounded to.
    for (const exact of [2 ** 53, 2 ** 60, 1e20]) {
      expect(read(schema, textOf(exact))).toEqual({ id: ID, amounts: [1, exact] });
    }
  });

  it.each([
    ["beside the integer that it would become", 2 ** 53, (list) => list],
    ["in a set", 1, (list) => new Set(list)],
  ])("refuses a rounded integer %s", (_, first, convert) => {
    const schema = z.array(z.coerce.number()).transform(convert);
    expect(refusalOf(() => read(schema, `[${first},${ID}]`)).issues).toMatchObject([{ path: [1] }]);
  });

  it("refuses a rounded integer in CBOR too, and no other", () => {
    const serde = cbor(z.object({ id: z.bigint(), at: z.coerce.number() }));
    const read = (at) => serde.deserialize(cbor().serialize({ id: ID + 4n, at }));
    for (const refused of [() => read(ID), () => serde.serialize({ id: 1n, at: ID })]) {
      expect(refusalOf(refused).issues).toMatchObject([{ path: ["at"] }]);
    }
    for (const exact of [1_800_000_000_000n, 2n ** 53n]) {
      expect(read(exact)).toEqual({ id: ID + 4n, at: Number(exact) });
    }
  });

  it("refuses to send an integer that its readers would round", () => {
    const { issues } = refusalOf(() => toSerde(z.coerce.number()).serialize(ID));
    expect(issues).toMatchObject([{ path: [] }]);
  });

  it("serves a union whose objects need both a bigint and a number", () => {
    const event = z.union([
      z.object({ id: z.bigint(), atNs: z.number() }),
      z.object({ atNs: z.number(), from: z.bigint(), to: z.bigint() }),
    ]);
    const texts = [`{"id":${ID},"atNs":${2 ** 60}}`, `{"atNs":${2 ** 60},"from":${ID},"to":${ID}}`];
    const atNs = 2 ** 60;
    expect(read(event, texts[0])).toEqual({ id: ID, atNs });
    expect(read(z.array(event), `[${texts}]`)).toEqual([
      { id: ID, atNs },
      { atNs, from: ID, to: ID },
    ]);
    expect(() => read(event, `{"id":${ID},"at":${ID}}`)).toThrow("Invalid input");
  });

  it("validates a list of ids that must stay exact only twice", () => {
    let runs = 0;
    const ids = z.preprocess((it) => {
      runs += 1;
      return it;
    }, z.array(z.bigint()));
    expect(read(ids, `[${Array(500).fill(ID)}]`)).toEqual(Array(500).fill(ID));
    expect(runs).toBe(2);
  });

  it("serves a validator that stops at its first issue", () => {
    const validate = (value) => {
      const key = value.findIndex((it) => typeof it !== "number");
      return key < 0 ? { value } : { issues: [{ message: "no number", path: [{ key }] }] };
    };
    const schema = { "~standard": { version: 1, vendor: "test", validate } };
    const numbers = Array(500).fill(1e18);
    expect(read(schema, JSON.stringify(numbers))).toEqual(numbers);
    expect(refusalOf(() => read(schema, `[${Array(500).fill(ID)}]`)).name).toBe("InvalidDataError");
  });

  it("reports the real issue of a value that is invalid anyway", () => {
    const schema = z.object({ ...fields, name: z.string() });
    const { issues } = refusalOf(() => read(schema, `{"id":${ID},"amount":${ID}}`));
    expect(issues).toMatchObject([{ path: ["name"] }]);
  });
});

describe("an integer with an exponent", () => {
  it.each(["9.007199254740993e15", "9.0071992547409930E+15", "90071992547409930e-1"])(
    "is not rounded: %s",
    (text) => {
      expect([read(z.coerce.bigint(), text), read(json(), `[-${text}]`)]).toEqual([ID, [-ID]]);
      expect(refusalOf(() => read(z.number(), text)).message).toContain(`round the integer ${ID}`);
    },
  );

  it.each(["6.0221407599999999e+23", "1.2345678901234568E16", "1.234567890123456e-7", "1e23"])(
    "stays a number if it is how a program prints one: %s",
    (text) => {
      expect([read(z.number(), text), read(json(), text)]).toEqual([Number(text), Number(text)]);
    },
  );

  it("is refused if a validator makes a bigint of the number that has rounded it", () => {
    const schema = z.object({ wei: z.coerce.bigint() });
    expect(read(schema, '{"wei":1e21}')).toEqual({ wei: 10n ** 21n });
    expect(refusalOf(() => read(schema, '{"wei":1e23}')).message).toContain("1e23");
  });
});
