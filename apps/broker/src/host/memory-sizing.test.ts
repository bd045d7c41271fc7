import { parseBrokerConfig } from "@millrace/broker";
import { expect, test } from "vitest";
import { freeMessageBytesFor, sizeForMemory } from "./memory-sizing.js";

const MIB = 1024 * 1024;

test("a node with 1 GiB keeps its defaults", () => {
  expect(sizeForMemory(1024 * MIB, {})).toBeUndefined();
});

test.each([256, 384, 512, 1023])("buffers and caches take at most half of %i MiB", (mebibytes) => {
  const sizing = sizeForMemory(mebibytes * MIB, {});
  // A fetch's response is among the queued responses.
  const { "fetch.max.bytes": _, ...sizes } = { ...sizing?.config, ...sizing?.storage } as Record<
    string,
    unknown
  >;
  const total = Object.values(sizes).reduce((sum: number, bytes) => sum + Number(bytes), 0);
  expect(total).toBeGreaterThan(32 * MIB);
  expect(total + freeMessageBytesFor(mebibytes * MIB)).toBeLessThanOrEqual((mebibytes * MIB) / 2);
});

test("the pool of messages follows the limit, up to 32 MiB", () => {
  const sizes = [256, 1024, 2048, 65_536].map((limit) => freeMessageBytesFor(limit * MIB) / MIB);
  expect(sizes).toEqual([4, 16, 32, 32]);
});

test.each<Record<string, string>>([
  {},
  { "connection.max.in.flight.bytes": String(64 * MIB) },
  { "queued.max.request.bytes": String(16 * MIB), "queued.max.response.bytes": String(512 * MIB) },
])("under a tiny limit, the configuration %j stays valid and keeps its values", (given) => {
  const config = { ...given, ...sizeForMemory(64 * MIB, given)?.config };
  expect(config).toMatchObject(given);
  expect(parseBrokerConfig(config)["fetch.max.bytes"]).toBeLessThan(4 * MIB);
});
