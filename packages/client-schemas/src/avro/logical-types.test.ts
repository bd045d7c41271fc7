// The stored bytes are those of the conversions in Java's Avro 1.12.

import { expect, it } from "vitest";
import { DataError } from "../encoding/data-error.js";
import { loadJsonCodec } from "../internal/json-codec.js";
import { avro } from "./index.js";

const codecOf = (type: object) =>
  loadJsonCodec({ schemaType: "AVRO", schema: JSON.stringify(type) });
const logical = (logicalType: string, type: string | number, more = {}) =>
  typeof type === "string"
    ? { logicalType, type, ...more }
    : { logicalType, type: "fixed", name: "F", size: type, ...more };
const money = logical("decimal", "bytes", { precision: 10, scale: 2 });
const wei = logical("decimal", "bytes", { precision: 38, scale: 18 });
const uuid = '"123e4567-e89b-12d3-a456-426614174000"';

it.each([
  ['"1200"', money, "0601d4c0", '"1200.00"'],
  ["12.34", money, "0404d2", '"12.34"'],
  ['"12.3400"', money, "0404d2", '"12.34"'],
  ['"0E-8"', money, "0200", '"0.00"'],
  ["-1e-2", money, "02ff", '"-0.01"'],
  ["1.28", money, "040080", '"1.28"'],
  ["-1.28", money, "0280", '"-1.28"'],
  ["-1.29", money, "04ff7f", '"-1.29"'],
  ["1.000000000000000001", wei, "100de0b6b3a7640001", '"1.000000000000000001"'],
  ["-12.34", logical("decimal", 4, { precision: 9, scale: 2 }), "fffffb2e", '"-12.34"'],
  ['"12.340"', logical("big-decimal", "bytes"), "0804303406", '"12.340"'],
  ['"-1E+3"', logical("big-decimal", "bytes"), "0602ff05", '"-1e3"'],
  [uuid, logical("uuid", 16), "123e4567e89b12d3a456426614174000", uuid],
  [
    '"P1Y2M1W2DT1H2M3.004S"',
    logical("duration", 12),
    "0e00000009000000fcce3800",
    '"P14M9DT3723.004S"',
  ],
  ['"1969-07-20"', logical("date", "int"), "c902", "-165"],
  ['"14:30:00.25"', logical("time-millis", "int"), "f48ce431", "52200250"],
  ['"23:59:59.999999"', logical("time-micros", "long"), "feffbadd8305", "86399999999"],
  ['"1969-12-31T23:59:59.25Z"', logical("timestamp-millis", "long"), "db0b", "-750"],
  [
    '"2026-03-02 14:30:00.000001+01"',
    logical("timestamp-micros", "long"),
    "82989fd6d282a606",
    "1772458200000001",
  ],
  [
    '"2026-03-02T13:30:00.000000001Z"',
    logical("timestamp-nanos", "long"),
    "82c0d3e3f1d5849931",
    "1772458200000000001",
  ],
  [
    '"2026-03-02T14:30"',
    logical("local-timestamp-millis", "long"),
    "80e9a5ef9567",
    "1772461800000",
  ],
  [
    '"2026-03-02T14:30"',
    logical("local-timestamp-micros", "long"),
    "80a8bcbfed82a606",
    "1772461800000000",
  ],
  [
    '"2026-03-02T14:30"',
    logical("local-timestamp-nanos", "long"),
    "80c098efb7a7869931",
    "1772461800000000000",
  ],
])("stores %s as %j, and takes what it prints", async (json, type, hex, printed) => {
  const { fromJson, toJson } = await codecOf(type);
  const bytes = fromJson(json);
  expect(Buffer.from(bytes).toString("hex")).toBe(hex);
  expect(toJson(bytes, [])).toBe(printed);
  expect(fromJson(printed)).toEqual(bytes);
});

it.each([
  ['"BNI="', money],
  ['""', money],
  ["true", money],
  ["12.345", money],
  ["1e-400", money],
  ["1.0000000000000000001", wei],
  ["100000000", money],
  ['"1e999999999"', money],
  ["128", logical("decimal", 1)],
  ['"order-7"', logical("uuid", "string")],
  ['"PT1194H"', logical("duration", 12)],
  ['"2026-02-30"', logical("date", "int")],
  ['"2026-03-02T14:30"', logical("date", "int")],
  ["86400000", logical("time-millis", "int")],
  ['"14:30+01:00"', logical("time-millis", "int")],
  ['"2026-03-02T14:30:00"', logical("timestamp-millis", "long")],
  ['"2026-03-02T14:30:00.0001Z"', logical("timestamp-millis", "long")],
  ['"2026-03-02T14:30:00Z"', logical("local-timestamp-millis", "long")],
])("refuses %s as %j", async (json, type) => {
  const { fromJson } = await codecOf(type);
  expect(() => fromJson(json)).toThrow(DataError);
});

it("finds logical types in unions and maps, and writes defaults as the schema has them", async () => {
  const fields = [
    { name: "price", type: ["null", "boolean", money] },
    { name: "days", type: { type: "map", values: ["boolean", logical("date", "int")] } },
    { name: "fee", type: money, default: "\u0004\u00d2" },
    { name: "id", type: logical("uuid", "string"), default: "" },
  ];
  const { fromJson, toJson } = await codecOf({ type: "record", name: "R", fields });
  expect(toJson(fromJson('{"price":1.5,"days":{"a":"1970-01-03"}}'), [])).toBe(
    '{"price":"1.50","days":{"a":2},"fee":"12.34","id":""}',
  );
});

it("leaves a program the value of the underlying type", () => {
  const codec = avro(money)["~codec"];
  const bytes = Uint8Array.of(4, 210);
  expect(codec.readerOf(codec.source)(codec.write(bytes), [])).toEqual(bytes);
});
