import { inSlices } from "@millrace/schema-formats";
import { describe, expect, it } from "vitest";
import { incompatibilities } from "./format.js";
import { loadFormat } from "./load-format.js";

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);

const wide = {
  AVRO: (count) =>
    JSON.stringify({
      type: "record",
      name: "R",
      fields: numbers(count).map((index) => ({ name: `f${index}`, type: "int", default: 0 })),
    }),
  JSON: (count) =>
    JSON.stringify({
      additionalProperties: false,
      properties: Object.fromEntries(
        numbers(count).map((index) => [`f${index}`, { type: "string" }]),
      ),
    }),
  PROTOBUF: (count) =>
    `syntax = "proto3"; ${numbers(count)
      .map((index) => `message M${index} { int32 f = 1; }`)
      .join("")}`,
};

describe.each(["AVRO", "JSON", "PROTOBUF"] as const)("a wide schema of the type %s", (type) => {
  it("can pause throughout its parsing and its comparison, and is compatible", async () => {
    const format = await loadFormat(type);
    const sliced = async (work) => {
      let pauses = 0;
      const result = await inSlices(work, () => void pauses++);
      expect(pauses).toBeGreaterThan(100);
      return result;
    };
    const writer = await sliced(format.parse(wide[type](20_000), new Map()));
    const reader = await sliced(format.parse(wide[type](20_001), new Map()));
    expect(await sliced(incompatibilities(format, reader, writer))).toEqual([]);
  });
});
