import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { readProducerOptions } from "./producer-config.js";

const KIB = 1024;
const cluster = { runtime: createSimRuntime().node.runtime(), bootstrap: "ws://broker:9092" };

it.each([
  [{}, 256 * KIB],
  [{ maxRequestBytes: 100 * KIB }, 100 * KIB],
  [{ bufferBytes: 2048 * KIB }, 128 * KIB],
  [{ bufferBytes: 64 * KIB }, 64 * KIB],
  [{ batchBytes: 300 }, 300],
])("derives batchBytes from %o", (options, expected) => {
  expect(readProducerOptions({ ...cluster, ...options }).config.batchBytes).toBe(expected);
});
