import { getHeapStatistics } from "node:v8";
import { expect, it, vi } from "vitest";
import { HeapWatch } from "./heap-watch.js";
import { memoryLimitBytes } from "./memory-sizing.js";

vi.mock("./memory-sizing.js");

const MIB = 2 ** 20;
const { heap_size_limit: ofNode } = getHeapStatistics();

it.each([
  { container: undefined, nodes: 3, limit: ofNode },
  { container: 256 * MIB, nodes: 1, limit: 128 * MIB },
  { container: 1_536 * MIB, nodes: 3, limit: 256 * MIB },
  { container: 16 * ofNode, nodes: 8, limit: ofNode },
])("gives each of $nodes nodes half of its part of $container bytes", (row) => {
  vi.stubEnv("NODE_OPTIONS", "");
  vi.mocked(memoryLimitBytes).mockReturnValue(row.container);
  const watch = new HeapWatch(row.nodes);
  watch.stop();
  vi.unstubAllEnvs();
  expect(watch.read().limitBytes).toBe(row.limit);
});
