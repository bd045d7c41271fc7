// Declared defaults, and the difference between a field that is set and one that only has a value.

import protobufjs from "protobufjs";
import { describe, expect, it } from "vitest";
import { DataError } from "../encoding/data-error.js";
import { protobuf } from "./index.js";
import { anyMessageReader, protoJson } from "./protobuf-codec.js";

function codecsOf(body: string, header = 'syntax = "proto2";') {
  const text = `${header} message M { ${body} } enum Size { NONE = 0; LARGE = 2; inf = 3; }`;
  const codec = protobuf(text)["~codec"];
  return {
    codec,
    write: codec.write,
    read: (bytes = new Uint8Array()) => codec.readerOf(codec.source)(bytes, [0]),
    other: () => protobufjs.parse(text).root.resolveAll().lookupType("M"),
  };
}

describe("a declared default", () => {
  it.each([
    ["bool", "true", true],
    ["bool", "false", false],
    ["int32", "-0x10", -16],
    ["uint32", "017", 15],
    ["sint32", "0", 0],
    ["uint64", "18446744073709551615", 2n ** 64n - 1n],
    ["sfixed64", "-5", -5n],
    ["double", "1e-3", 0.001],
    ["double", "-7", -7],
    ["double", "-inf", Number.NEGATIVE_INFINITY],
    ["double", "nan", Number.NaN],
    ["float", ".1", Math.fround(0.1)],
    ["string", String.raw`"a\n\"é" '\303\251\u00e9\U0001F600\ud83d\ude00'`, 'a\n"ééé😀😀'],
    ["string", '""', ""],
    ["bytes", String.raw`"\0\377\x7fa\\"`, Uint8Array.of(0, 255, 127, 97, 92)],
    ["Size", "LARGE", "LARGE"],
    ["Size", "inf", "inf"],
  ])("of %s %s is read", (type, source, expected) => {
    const { read } = codecsOf(`optional ${type} f = 1 [default = ${source}];`);
    expect(read().f).toEqual(expected);
  });

  it("of bytes is each message's own", () => {
    const { read, write } = codecsOf('optional bytes f = 1 [default = "a"];');
    const [one, other] = [read(), read()];
    one.f[0] = 0;
    expect([one.f[0], other.f[0], read().f[0], write(other).length]).toEqual([0, 97, 97, 0]);
  });

  it("is read in an edition, a oneof and a nested message", () => {
    const body = `int32 a = 1 [default = 1]; oneof k { int32 b = 2 [default = 2]; int32 c = 3; } M next = 4;`;
    const { read, write } = codecsOf(body, 'edition = "2023";');
    const value = read(write({ c: 3, next: {} }));
    expect([value.a, value.b, value.c, value.next.a]).toEqual([1, 2, 3, 1]);
    expect(write(value)).toEqual(write({ c: 3, next: {} }));
  });

  it("sets no field when the message is written again, until it is assigned", () => {
    const { read, write } = codecsOf("optional bool f = 1 [default = true];");
    const value = read();
    expect([write(value).length, write({ ...value }).length]).toEqual([0, 0]);
    value.f = true;
    expect(Object.keys(read(write(value)))).toEqual(["f"]);
    expect(read(write({ f: false })).f).toBe(false);
    expect([read().f, Object.hasOwn(read(), "f")]).toEqual([true, false]);
  });

  it("is left out of JSON", () => {
    const { codec } = codecsOf("optional bool f = 1 [default = true];");
    expect(anyMessageReader(codec.source, protoJson)(new Uint8Array(), [0]).f).toBeUndefined();
  });

  it("does not stand in for a required field", () => {
    expect(codecsOf("required bool f = 1 [default = true];").read).toThrow(DataError);
  });

  it.each([
    ["int32", "2147483648"],
    ["bool", "1"],
    ["Size", "HUGE"],
  ])("is refused if %s has no value %s", (type, source) => {
    expect(() => codecsOf(`optional ${type} f = 1 [default = ${source}];`)).toThrow(
      /default of the field f/,
    );
  });
});

describe("a writer", () => {
  it.each([
    [
      'syntax = "proto2";',
      "optional string id = 1; optional int32 n = 2 [default = 4]; optional bool b = 3;",
    ],
    [
      'syntax = "proto3";',
      "oneof k { string id = 1; int32 n = 2; } optional bool b = 3; repeated int32 r = 4;",
    ],
  ])("writes only the set fields of a protobufjs message (%s)", (header, body) => {
    const { other, write } = codecsOf(body, header);
    const message = other().create({ id: "tea" });
    expect([...write(message)]).toEqual([...other().encode(message).finish()]);
  });

  it("writes the 64-bit integers of a message that protobufjs has decoded", () => {
    const { other, read, write } = codecsOf(
      `optional int64 a = 1; optional uint64 b = 2; repeated sfixed64 c = 3; optional Size s = 4;
       map<int32, int64> m = 5; optional bytes y = 6; optional M next = 7;`,
    );
    const [a, b] = [-(2n ** 53n) - 1n, 2n ** 64n - 1n];
    const m = { 1: a };
    const bytes = write({ a, b, c: [a, 0n], s: "LARGE", m, y: Uint8Array.of(1), next: { a: 0n } });
    expect(read(write(other().decode(bytes)))).toEqual(read(bytes));
  });

  it("counts a getter as set", () => {
    class Base {
      get n() {
        return 0;
      }
    }
    const { read, write } = codecsOf("optional int32 n = 1;");
    expect(read(write(new (class extends Base {})()))).toEqual({ n: 0 });
  });
});
