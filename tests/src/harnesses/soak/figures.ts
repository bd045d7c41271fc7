// What is looked at while the soak runs, and what of it may not grow.

import { lstatSync, readdirSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { join } from "node:path";
import type { HeapCodeStatistics } from "node:v8";
import type { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { Inspector } from "../../support/process/inspector.js";
import { groupId } from "./load.js";

/**
 * How much a figure may grow in any case, in its unit: so much says nothing. Undefined: its growth alone means no harm. The heap's is one
 * of those, since the cache of the newest batches holds either few large buffers or many small objects. What both take is bounded.
 */
export const figures = {
  "heap and buffers (MB)": 8,
  "heap (MB)": undefined,
  "compiled code in the heap (MB)": undefined,
  "resident memory (MB)": 32,
  "open files": 10,
  "disk (MB)": 64,
  /** It grows until it fills a segment of 32 MiB, whose size no setting changes. */
  "metadata log (MB)": 34,
  "object store (MB)": 64,
  "group lag (records)": 50_000,
  "clients' heap and buffers (MB)": 8,
  "loop delay p99.9 (ms)": undefined,
  "loop busy (%)": undefined,
} as const satisfies Readonly<Record<string, number | undefined>>;

export type FigureName = keyof typeof figures;
export type Readings = Partial<Record<FigureName, number>>;

const MEGABYTE = 1_000_000;
const METADATA_LOG = "__cluster_metadata-0";
/** How often the loop's delay is measured. Node counts this interval as part of the delay. */
const RESOLUTION_MS = 10;

export class Gauges {
  readonly #urls: readonly string[];
  readonly #directory: string;
  readonly #store: string;
  readonly #inspector: Inspector;
  readonly #self = new Session();

  /** All brokers have the same work, so the figures of a process are those of the first. */
  constructor(cluster: ClusterProcesses, directory: string, store: string) {
    this.#urls = cluster.urls;
    this.#directory = directory;
    this.#store = store;
    this.#inspector = new Inspector(cluster.broker(0).log);
    this.#self.connect();
  }

  /** Throws when the broker does not tell one of the figures. */
  async start(): Promise<void> {
    for (const [name, value] of Object.entries(await this.read())) {
      if (Number.isNaN(value)) {
        throw new Error(`the broker's metrics do not tell "${name}"`);
      }
    }
    await this.#inspector.evaluate(
      `globalThis.delay = process.getBuiltinModule("node:perf_hooks").monitorEventLoopDelay({ resolution: ${RESOLUTION_MS} }); delay.enable()`,
    );
  }

  /** What costs the broker next to nothing. */
  async read(): Promise<Readings> {
    // Only the group's coordinator reports its lag.
    const text = (await Promise.all(this.#urls.map((url) => getText(url, "/metrics")))).join("\n");
    const metric = (name: string): number =>
      Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1] ?? Number.NaN);
    return {
      "resident memory (MB)": metric("process_resident_memory_bytes") / MEGABYTE,
      "open files": metric("process_open_fds"),
      "disk (MB)": bytesIn(this.#directory, METADATA_LOG) / MEGABYTE,
      "metadata log (MB)": bytesIn(join(this.#directory, "broker-1", METADATA_LOG)) / MEGABYTE,
      "object store (MB)": bytesIn(this.#store) / MEGABYTE,
      "group lag (records)": metric(
        `millrace_group_lag_records{group="${groupId}",topic="events"}`,
      ),
      "loop busy (%)": metric("millrace_event_loop_utilization_ratio") * 100,
    };
  }

  /** What stops the broker for a moment. The delay since the last time leaves that out. */
  async readAfterCollection(): Promise<Readings> {
    const delayNs = await this.#inspector.evaluate<number>(
      "(() => { const ns = delay.percentile(99.9); delay.disable(); delay.reset(); return ns; })()",
    );
    const { external, heapUsed } = await this.#inspector.memoryAfterCollection();
    const code = await this.#inspector.evaluate<HeapCodeStatistics>(
      'process.getBuiltinModule("node:v8").getHeapCodeStatistics()',
    );
    const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
    await this.#inspector.evaluate("delay.enable()");
    await this.#self.post("HeapProfiler.collectGarbage");
    const own = process.memoryUsage();
    return {
      "heap and buffers (MB)": (heapUsed + external) / MEGABYTE,
      "heap (MB)": heapUsed / MEGABYTE,
      "compiled code in the heap (MB)": codeBytes / MEGABYTE,
      "loop delay p99.9 (ms)": Math.max(0, delayNs / 1e6 - RESOLUTION_MS),
      "clients' heap and buffers (MB)": (own.heapUsed + own.external) / MEGABYTE,
    };
  }
}

/** On a connection of its own: the broker may have closed one that was idle, without the client knowing. */
export async function getText(brokerUrl: string, path: string): Promise<string> {
  const url = new URL(path, brokerUrl.replace("ws:", "http:"));
  return await (await fetch(url, { headers: { connection: "close" } })).text();
}

/** Returns the disk use of a directory, without the subdirectories that have the name `skipped`. */
function bytesIn(directory: string, skipped?: string): number {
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
