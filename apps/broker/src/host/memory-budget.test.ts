import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { memoryBudget } from "./memory-budget.js";

const MIB = 2 ** 20;
const V1 = { "/proc/self/cgroup": "5:cpu:/\n4:memory:/docker/a\n0::/\n" };
const V2 = { "/proc/self/cgroup": "0::/app.slice/millrace.service\n" };

/** Sizes are in MiB. The default heap is that of Node 24 on a large machine. */
function budgetOf({
  machine = 16_384,
  group = 0,
  heap = 4_288,
  flags = "",
  files = {},
  nodes = 1,
}) {
  const { heapBound, heapBytes, sizedForBytes } = memoryBudget(nodes, {
    machineBytes: machine * MIB,
    constrainedBytes: group * MIB,
    heapBytes: heap * MIB,
    flags,
    read: (path) =>
      typeof files[path] === "number" ? `${files[path] * MIB}\n` : (files[path] ?? ""),
  });
  return [heapBytes / MIB, sizedForBytes / MIB, heapBound];
}

it.each([
  ["a large machine", {}, 4_096, 16_384, "--max-old-space-size"],
  ["a small machine", { machine: 256, heap: 259 }, 128, 256, "machine"],
  ["nodes on one machine", { machine: 1_536, nodes: 3 }, 256, 512, "3 nodes"],
  ["a container", { group: 256, heap: 259 }, 128, 256, "container"],
  ["Node's figure for no limit", { group: 2 ** 44 }, 4_096, 16_384, "--max-old"],
  [
    "an inherited heap size",
    { group: 512, flags: "--max-old-space-size=4096" },
    256,
    512,
    "container",
  ],
  [
    "a large young generation",
    { machine: 2_048, heap: 448, flags: "--max_semi_space_size=48" },
    256,
    2_048,
    "--max-old",
  ],
  [
    "a small percentage",
    {
      group: 2_048,
      heap: 608,
      flags: "--max-old-space-size-percentage=25 --max-old-space-size=900",
    },
    512,
    2_048,
    "--max-old",
  ],
  [
    "a large percentage",
    { group: 512, heap: 408, flags: "--max-old-space-size-percentage 75" },
    384,
    256,
    "container",
  ],
  [
    "version 1's soft limit",
    {
      group: 128,
      files: {
        ...V1,
        "/sys/fs/cgroup/memory/memory.soft_limit_in_bytes": 128,
        "/sys/fs/cgroup/memory/memory.limit_in_bytes": 4_096,
      },
    },
    2_048,
    4_096,
    "container",
  ],
  [
    "a slice's limit",
    {
      files: {
        ...V2,
        "/sys/fs/cgroup/app.slice/memory.max": 512,
        "/sys/fs/cgroup/app.slice/millrace.service/memory.max": "max\n",
      },
    },
    256,
    512,
    "service",
  ],
  [
    "memory.high",
    { group: 512, files: { ...V2, "/sys/fs/cgroup/app.slice/millrace.service/memory.high": 512 } },
    256,
    512,
    "memory.high",
  ],
])("follows %s", (_, facts, heap, sizedFor, bound) => {
  expect(budgetOf(facts)).toEqual([heap, sizedFor, expect.stringContaining(bound)]);
});

it("finds the old generation in the heap that Node reports", () => {
  const flags = "--max-semi-space-size=48";
  const script = "v8.getHeapStatistics().heap_size_limit / 2 ** 20";
  const heap = Number(
    execFileSync(process.execPath, [flags, "--max-old-space-size=300", "-p", script], { env: {} }),
  );
  expect(budgetOf({ heap, flags })[0]).toBe(300);
});
