// What is looked at while the soak runs, and what of it may not grow.

import { lstatSync, mkdirSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { type HeapCodeStatistics, writeHeapSnapshot } from "node:v8";
import type { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { Inspector } from "../../support/process/inspector.js";
import { groupId } from "./load.js";
import type { Bound } from "./verdict.js";

/**
 * The heap and the buffers after a collection, without compiled code. Only their sum is steady, because
 * the cache of the newest batches holds either few large buffers or many small objects.
 */
export const LIVE_MEMORY: Bound = { perHour: 5, leak: 10 };

export const figures = {
  "live memory (MB)": LIVE_MEMORY,
  /** V8 optimises a rarely used function only after many calls, so this grows for hours. */
  "compiled code (MB)": { ceiling: 48 },
  /** glibc's `malloc` keeps the memory of a burst for later use. */
  "resident memory (MB)": { perHour: 40 },
  "open files": { noise: 10 },
  "loop delay p99.9 (ms)": { ceiling: 250 },
  "loop busy (%)": { ceiling: 90 },
  "disk (MB)": { noise: 64 },
  /** It grows until it fills a segment of 32 MiB, whose size no setting changes. */
  "metadata log (MB)": { noise: 34 },
  "object store (MB)": { noise: 64 },
  "group lag (records)": { noise: 50_000 },
} as const satisfies Readonly<Record<string, Bound>>;

export type FigureName = keyof typeof figures;

export interface Reading {
  /** A broker, the clients or the cluster. */
  readonly of: string;
  readonly figure: FigureName;
  readonly value: number;
}

const MEGABYTE = 1_000_000;
export const METADATA_LOG = "__cluster_metadata-0";
/** How often the loop's delay is measured. Node counts this interval as part of the delay. */
const RESOLUTION_MS = 10;

const readingsOf = (of: string, values: Partial<Record<FigureName, number>>): Reading[] =>
  Object.entries(values).map(([figure, value]) => ({ of, figure: figure as FigureName, value }));

const metricIn = (text: string, name: string): number =>
  Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1] ?? Number.NaN);

function memoryOf(
  { external, heapUsed }: NodeJS.MemoryUsage,
  code: HeapCodeStatistics,
): Partial<Record<FigureName, number>> {
  const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
  return {
    "live memory (MB)": (heapUsed + external - codeBytes) / MEGABYTE,
    "compiled code (MB)": codeBytes / MEGABYTE,
  };
}

export class Gauges {
  readonly #urls: readonly string[];
  readonly #directory: string;
  readonly #store: string;
  readonly #inspectors: readonly Inspector[];

  constructor(cluster: ClusterProcesses, directory: string, store: string) {
    this.#urls = cluster.urls;
    this.#directory = directory;
    this.#store = store;
    this.#inspectors = cluster.urls.map((_, index) => new Inspector(cluster.broker(index).log));
  }

  /** Throws when a broker does not tell one of the figures. */
  async start(): Promise<void> {
    for (const { figure, value } of await this.read()) {
      if (Number.isNaN(value)) {
        throw new Error(`the broker's metrics do not tell "${figure}"`);
      }
    }
    for (const inspector of this.#inspectors) {
      await inspector.evaluate(
        `globalThis.delay = process.getBuiltinModule("node:perf_hooks").monitorEventLoopDelay({ resolution: ${RESOLUTION_MS} }); delay.enable()`,
      );
    }
  }

  /** Makes the last broker keep this many more megabytes each hour. */
  async plantLeak(megabytesPerHour: number): Promise<void> {
    const bytesPerSecond = Math.round((megabytesPerHour * MEGABYTE) / 3_600);
    await this.#inspectors
      .at(-1)
      ?.evaluate(
        `globalThis.leak = []; void setInterval(() => leak.push(new ArrayBuffer(${bytesPerSecond})), 1000)`,
      );
  }

  /** Writes the heaps of the first broker and of the clients. Both stop meanwhile, so visits can fail. */
  async writeSnapshots(folder: string, moment: string): Promise<void> {
    mkdirSync(folder, { recursive: true });
    const pathOf = (name: string): string => resolve(folder, `${name}-${moment}.heapsnapshot`);
    await this.#inspectors[0]?.evaluate(
      `process.getBuiltinModule("node:v8").writeHeapSnapshot(${JSON.stringify(pathOf("broker"))})`,
    );
    writeHeapSnapshot(pathOf("clients"));
  }

  /** Reads the figures that cost the brokers next to nothing. */
  async read(): Promise<Reading[]> {
    const texts = await Promise.all(this.#urls.map((url) => getText(url, "/metrics")));
    const ofBrokers = texts.flatMap((text, index) =>
      readingsOf(`broker ${index + 1}`, {
        "resident memory (MB)": metricIn(text, "process_resident_memory_bytes") / MEGABYTE,
        "open files": metricIn(text, "process_open_fds"),
        "loop busy (%)": metricIn(text, "millrace_event_loop_utilization_ratio") * 100,
      }),
    );
    const ofCluster = readingsOf("cluster", {
      "disk (MB)": bytesIn(this.#directory, METADATA_LOG) / MEGABYTE,
      "metadata log (MB)": bytesIn(join(this.#directory, "broker-1", METADATA_LOG)) / MEGABYTE,
      "object store (MB)": bytesIn(this.#store) / MEGABYTE,
      // Only the group's coordinator reports its lag.
      "group lag (records)": metricIn(
        texts.join("\n"),
        `millrace_group_lag_records{group="${groupId}",topic="events"}`,
      ),
    });
    return [...ofBrokers, ...ofCluster];
  }

  /** Stops each process for a collection. The delay of a broker's loop leaves that pause out. */
  async readAfterCollection(): Promise<Reading[]> {
    const readings: Reading[] = [];
    for (const [index, inspector] of this.#inspectors.entries()) {
      const delayNs = await inspector.evaluate<number>(
        "(() => { const ns = delay.percentile(99.9); delay.disable(); delay.reset(); return ns; })()",
      );
      const { code, memory } = await inspector.evaluate<ReturnType<typeof collect>>(
        `(${collect})()`,
      );
      await inspector.evaluate("delay.enable()");
      const delayMs = Math.max(0, delayNs / 1e6 - RESOLUTION_MS);
      readings.push(
        ...readingsOf(`broker ${index + 1}`, {
          ...memoryOf(memory, code),
          "loop delay p99.9 (ms)": delayMs,
        }),
      );
    }
    const { code, memory } = collect();
    return [...readings, ...readingsOf("clients", memoryOf(memory, code))];
  }
}

/**
 * Collects garbage and reads the memory in one step, so that no new garbage blurs the reading. Its text
 * also runs in the brokers. The second collection waits until the first has freed its buffers.
 */
function collect(): { memory: NodeJS.MemoryUsage; code: HeapCodeStatistics } {
  const v8 = process.getBuiltinModule("node:v8");
  v8.setFlagsFromString("--expose-gc");
  globalThis.gc ??= process.getBuiltinModule("node:vm").runInNewContext("gc");
  globalThis.gc?.();
  globalThis.gc?.();
  return { memory: process.memoryUsage(), code: v8.getHeapCodeStatistics() };
}

/** On a connection of its own: the broker may have closed one that was idle, without the client knowing. */
export async function getText(brokerUrl: string, path: string): Promise<string> {
  const url = new URL(path, brokerUrl.replace("ws:", "http:"));
  return await (await fetch(url, { headers: { connection: "close" } })).text();
}

/** Returns the disk use of a directory, without the subdirectories that have the name `skipped`. */
export function bytesIn(directory: string, skipped?: string): number {
  try {
    const entries = readdirSync(directory, { withFileTypes: true });
    return entries
      .filter(({ name }) => name !== skipped)
      .reduce((sum, entry) => {
        const path = join(directory, entry.name);
        const file = lstatSync(path, { throwIfNoEntry: false });
        return sum + (entry.isDirectory() ? bytesIn(path, skipped) : (file?.blocks ?? 0) * 512);
      }, 0);
  } catch {
    // Its topic was deleted meanwhile.
    return 0;
  }
}
