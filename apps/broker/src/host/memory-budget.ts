// The memory of one node: its part of the machine or the control group, divided between the heap and
// everything else. The caches' sizes and the broker's refusals both follow from it.

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { posix } from "node:path";
import { getHeapStatistics } from "node:v8";

const MIB = 2 ** 20;
/** The young generation has three semi-spaces. V8 gives each at most this, and a 32nd of the old one. */
const SEMI_SPACE_BYTES_MAX = 64 * MIB;

/** The figures that the process has about its memory. */
export interface MemoryFacts {
  readonly machineBytes: number;
  /** Node's `constrainedMemory`: the lower of the control group's soft and hard limit, or 0. */
  readonly constrainedBytes: number;
  /** V8's `heap_size_limit`, which includes the young generation. */
  readonly heapBytes: number;
  /** Node's flags, in the order in which they apply. */
  readonly flags: string;
  /** Returns an empty text for a file that cannot be read. */
  readonly read: (path: string) => string;
}

export interface MemoryBudget {
  /** The node's buffers and caches are sized for this much memory, of which the heap has half. */
  readonly sizedForBytes: number;
  /** The limit of the old generation, which is where a heap runs out. */
  readonly heapBytes: number;
  /** Names the limit that bounds the heap. */
  readonly heapBound: string;
}

interface Limit {
  readonly bytes: number;
  readonly name: string;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}

const ownFacts = (): MemoryFacts => ({
  machineBytes: totalmem(),
  constrainedBytes: process.constrainedMemory(),
  heapBytes: getHeapStatistics().heap_size_limit,
  flags: [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv].join(" "),
  read: readOrEmpty,
});

/** Returns a setting of the process's control group and of all above it, such as a systemd slice. */
function groupValues({ read }: MemoryFacts, file: string): number[] {
  const groups = read("/proc/self/cgroup");
  const first = /^\d+:(?:\w+,)*memory(?:,\w+)*:(\/.*)$/m.exec(groups)?.[1];
  const root = first === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
  const names = (first ?? /^0::(\/.*)$/m.exec(groups)?.[1] ?? "").split("/");
  // A container sees its own group at the root.
  return names
    .map((_, index) => Number(read(posix.join(root, ...names.slice(0, index + 1), file))))
    .filter((bytes) => bytes > 0);
}

/**
 * Version 1's soft limit only says whose memory is reclaimed first, so it does not count.
 * `memory.high` does, because the kernel stalls a process that exceeds it.
 */
function memoryLimit(facts: MemoryFacts): Limit {
  const { constrainedBytes, machineBytes } = facts;
  const limitsIn = (file: string, name = "the memory limit of its container or service"): Limit[] =>
    groupValues(facts, file).map((bytes) => ({ bytes, name }));
  const isSoft = groupValues(facts, "memory.soft_limit_in_bytes").includes(constrainedBytes);
  const limits: Limit[] = [
    { bytes: machineBytes, name: "the machine's memory" },
    ...limitsIn("memory.max"),
    ...limitsIn("memory.limit_in_bytes"),
    ...limitsIn("memory.high", "the soft limit memory.high of its container or service"),
    { bytes: (!isSoft && constrainedBytes) || Infinity, name: "the memory limit of its container" },
  ];
  return limits.reduce((least, limit) => (limit.bytes < least.bytes ? limit : least));
}

/** V8 reports only the sum of both generations. */
function oldGeneration(facts: MemoryFacts): { readonly bytes: number; readonly isChosen: boolean } {
  const { constrainedBytes, flags, heapBytes, machineBytes } = facts;
  const flag = (name: string): number => {
    const pattern = new RegExp(`--${name.replaceAll("-", "[-_]")}[= ]"?([\\d.]+)`, "g");
    return Number([...flags.matchAll(pattern)].at(-1)?.[1]);
  };
  const percentOf = Math.min(machineBytes, constrainedBytes || Infinity) / 100;
  const chosen =
    flag("max-old-space-size-percentage") * percentOf || flag("max-old-space-size") * MIB;
  const semiSpace =
    2 ** Math.ceil(Math.log2(flag("max-semi-space-size"))) * MIB ||
    Math.min(SEMI_SPACE_BYTES_MAX, heapBytes / (32 + 3));
  return { bytes: Math.min(heapBytes, chosen || heapBytes - 3 * semiSpace), isChosen: chosen > 0 };
}

/** @param nodes the processes of this server, which share the memory equally */
export function memoryBudget(nodes: number, facts: MemoryFacts = ownFacts()): MemoryBudget {
  const limit = memoryLimit(facts);
  const ownBytes = limit.bytes / nodes;
  const old = oldGeneration(facts);
  // Node sizes each heap as if it were alone. A chosen size that cannot fit was meant for another program.
  const affordableBytes = ownBytes * (old.isChosen && old.bytes < ownBytes ? 3 / 4 : 1 / 2);
  const heapBytes = Math.floor(Math.min(old.bytes, affordableBytes));
  const shared = nodes > 1 ? `, which ${nodes} nodes share` : "";
  return {
    sizedForBytes: Math.floor(Math.min(ownBytes, 2 * (ownBytes - heapBytes))),
    heapBytes,
    heapBound:
      old.bytes < affordableBytes ? "Node's --max-old-space-size" : `${limit.name}${shared}`,
  };
}
