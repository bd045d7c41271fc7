// The stored bytes are those of `json_format.Parse` in Python's protobuf 7.37.

import { expect, it } from "vitest";
import { DataError } from "../encoding/data-error.js";
import { loadJsonCodec } from "../internal/json-codec.js";

const codecOf = (schema: string) => loadJsonCodec({ schemaType: "PROTOBUF", schema });
const { fromJson, toJson } = await codecOf(`syntax = "proto3";
  import "google/protobuf/any.proto";
  import "google/protobuf/duration.proto";
  import "google/protobuf/empty.proto";
  import "google/protobuf/field_mask.proto";
  import "google/protobuf/struct.proto";
  import "google/protobuf/timestamp.proto";
  import "google/protobuf/wrappers.proto";
  message M {
    enum E { A = 0; B = 1; }
    int32 i = 1; uint64 u = 2; sint64 s = 3; float f = 4; double d = 5; bytes b = 6; E e = 7;
    google.protobuf.Timestamp at = 8; google.protobuf.Duration took = 9;
    google.protobuf.FieldMask mask = 10; google.protobuf.Struct struct = 11;
    google.protobuf.Value value = 12; google.protobuf.ListValue list = 13;
    google.protobuf.Any any = 14; google.protobuf.Empty empty = 15;
    google.protobuf.Int64Value big = 16; google.protobuf.StringValue text = 17;
    repeated google.protobuf.BoolValue flags = 18; repeated google.protobuf.Value values = 19;
    map<int32, google.protobuf.Value> by_id = 20; optional google.protobuf.NullValue nothing = 21;
  }`);

it.each([
  ['{"i":"5"}', "0805"],
  ['{"i":"1e2"}', "0864"],
  ['{"i":"-2.0"}', "08feffffffffffffffff01"],
  ['{"i":1e2}', "0864"],
  ['{"u":"18446744073709551615"}', "10ffffffffffffffffff01"],
  ['{"s":-9007199254740993}', "188180808080808020"],
  ['{"s":"-7"}', "180d"],
  ['{"f":0.1}', "25cdcccc3d"],
  ['{"f":"1.5"}', "250000c03f"],
  ['{"f":"-Infinity"}', "25000080ff"],
  ['{"d":"1e-3"}', "29fca9f1d24d62503f"],
  ['{"d":0.12345678901234567890}', "295ff64637dd9abf3f"],
  ['{"d":-0.0}', "290000000000000080"],
  ['{"b":"-_8="}', "3202fbff"],
  ['{"b":"AQI"}', "32020102"],
  ['{"e":1}', "3801"],
  ['{"e":"1"}', "3801"],
  ['{"e":7}', "3807"],
  ['{"at":"0001-01-01T00:00:00Z"}', "420b088092b8c398feffffff01"],
  ['{"at":"1969-12-31T23:59:59.5-01:30"}', "420908972a1080cab5ee01"],
  ['{"at":"9999-12-31T23:59:59.999999999Z"}', "420d08ff82d1ffaf0710ff93ebdc03"],
  ['{"took":"-0.000001s"}', "4a0b1098f8ffffffffffffff01"],
  ['{"took":"315576000000s"}', "4a070880bcaece9709"],
  ['{"mask":"user.displayName,id"}', "52170a11757365722e646973706c61795f6e616d650a026964"],
  ['{"mask":""}', "5200"],
  [
    '{"struct":{"fields":{"a":[1,"NaN",null,true,{}]}}}',
    "5a350a330a066669656c647312292a270a250a01611220321e0a0911000000000000f03f0a051a034e614e0a0208000a0220010a022a00",
  ],
  ['{"value":null}', "62020800"],
  ['{"value":""}', "62021a00"],
  ['{"value":0}', "6209110000000000000000"],
  ['{"value":1152921504606846976}', "620911000000000000b043"],
  ['{"list":[[],null]}', "6a080a0232000a020800"],
  ['{"values":[null,false]}', "9a010208009a01022000"],
  ['{"byId":{"-1":null}}', "a2010f08ffffffffffffffffff0112020800"],
  ['{"nothing":null}', "a80100"],
  ['{"empty":{}}', "7a00"],
  [
    '{"big":"9007199254740993","text":"","flags":[false,true]}',
    "8201090881808080808080108a01009201009201020801",
  ],
  ['{"any":{}}', "7200"],
  [
    '{"any":{"@type":"type.googleapis.com/M","byId":{"1":2}}}',
    "72290a15747970652e676f6f676c65617069732e636f6d2f4d1210a2010d08011209110000000000000040",
  ],
  [
    '{"any":{"@type":"type.googleapis.com/google.protobuf.Duration","value":"1.5s"}}',
    "72380a2c747970652e676f6f676c65617069732e636f6d2f676f6f676c652e70726f746f6275662e4475726174696f6e120808011080cab5ee01",
  ],
  [
    '{"any":{"@type":"type.googleapis.com/google.protobuf.Empty"}}',
    "722b0a29747970652e676f6f676c65617069732e636f6d2f676f6f676c652e70726f746f6275662e456d707479",
  ],
  [
    '{"any":{"@type":"a/google.protobuf.Any","value":{"@type":"a/google.protobuf.Value","value":null}}}',
    "72360a15612f676f6f676c652e70726f746f6275662e416e79121d0a17612f676f6f676c652e70726f746f6275662e56616c756512020800",
  ],
])("stores %s, and takes what it prints", (json, hex) => {
  const bytes = fromJson(json);
  expect(Buffer.from(bytes).toString("hex")).toBe(hex);
  expect(fromJson(toJson(bytes, [0]))).toEqual(bytes);
});

it.each([
  '{"i":""}',
  '{"i":" 1"}',
  '{"i":"1.5"}',
  '{"i":"0x10"}',
  '{"i":"2147483648"}',
  '{"u":"-1"}',
  '{"f":"1e39"}',
  '{"d":"1e999"}',
  '{"d":""}',
  '{"d":true}',
  '{"b":"A"}',
  '{"e":"C"}',
  '{"at":"0000-12-31T00:00:00Z"}',
  '{"at":"2026-01-01T00:00:00"}',
  '{"took":"315576000001s"}',
  '{"took":"1"}',
  '{"mask":"display_name"}',
  '{"struct":[]}',
  '{"struct":null,"list":{}}',
  '{"flags":[null]}',
  '{"any":{"@type":"a/Unknown"}}',
  '{"any":{"@type":"a/google.protobuf.Duration"}}',
  '{"value":9007199254740993}',
])("refuses %s", (json) => {
  expect(() => fromJson(json)).toThrow(DataError);
});

it.each([
  ['{"at":1772409600000}', "a time with its zone"],
  ['{"took":5}', "a duration such as 1.5s"],
  ['{"mask":["id"]}', "paths such as"],
])("names the text that belongs in place of %s", (json, expected) => {
  expect(() => fromJson(json)).toThrow(expected);
});

it("takes null for an absent field", () => {
  expect(fromJson('{"i":null,"at":null,"text":null,"values":null}')).toHaveLength(0);
});

it("prints the mapping's values under the declared names", () => {
  const value = {
    s: -7,
    f: 0.1,
    at: "1969-12-31T23:59:59.500Z",
    took: "-0.000001s",
    mask: "user.displayName",
    struct: { a: [1, null] },
    value: null,
    any: { "@type": "a/google.protobuf.Duration", value: "1s" },
    text: "",
    by_id: { 1: true },
  };
  expect(JSON.parse(toJson(fromJson(JSON.stringify(value)), [0]))).toMatchObject(value);
  expect(toJson(fromJson('{"u":"18446744073709551615"}'), [0])).toContain(
    '"u":18446744073709551615',
  );
});

it("prints the fields of a value that the mapping cannot express", () => {
  const value = {
    at: { seconds: 1_772_409_600_000, nanos: 0 },
    mask: { paths: ["Name"] },
    any: { type_url: "a/Unknown", value: "CAE=" },
  };
  expect(JSON.parse(toJson(fromJson(JSON.stringify(value)), [0]))).toMatchObject(value);
});

it("takes an extension by its name in brackets", async () => {
  const codec = await codecOf(
    'syntax = "proto2"; package p; message M { extensions 1 to 9; } extend M { optional int32 x = 1; }',
  );
  expect([...codec.fromJson('{"[p.x]":5}')]).toEqual([8, 5]);
});
