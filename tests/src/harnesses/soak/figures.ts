// What is looked at while the soak runs, and what of it may not grow.

import { lstatSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { Inspector } from "../../support/process/inspector.js";
import { groupId } from "./load.js";
import type { Bound } from "./verdict.js";

export const figures = {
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

export class Gauges {
  readonly #urls: readonly string[];
  readonly #directory: string;
  readonly #store: string;
  readonly inspectors: readonly Inspector[];

  constructor(cluster: ClusterProcesses, directory: string, store: string) {
    this.#urls = cluster.urls;
    this.#directory = directory;
    this.#store = store;
    this.inspectors = cluster.urls.map((_, index) => new Inspector(cluster.broker(index).log));
  }

  /** Throws when a broker does not tell one of the figures. */
  async start(): Promise<void> {
    for (const { figure, value } of await this.read()) {
      if (Number.isNaN(value)) {
        throw new Error(`the broker's metrics do not tell "${figure}"`);
      }
    }
    for (const inspector of this.inspectors) {
      await inspector.evaluate(
        `globalThis.delay = process.getBuiltinModule("node:perf_hooks").monitorEventLoopDelay({ resolution: ${RESOLUTION_MS} }); delay.enable()`,
      );
    }
  }

  /** Makes the last broker keep this many more megabytes each hour. */
  async plantLeak(megabytesPerHour: number): Promise<void> {
    const bytesPerSecond = Math.round((megabytesPerHour * MEGABYTE) / 3_600);
    await this.inspectors
      .at(-1)
      ?.evaluate(
        `globalThis.leak = []; void setInterval(() => leak.push(new ArrayBuffer(${bytesPerSecond})), 1000)`,
      );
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

  /** Reads the delays of the brokers' loops since the last call. */
  async readDelays(): Promise<Reading[]> {
    const readings = this.inspectors.map(async (inspector, index) => {
      const delayNs = await inspector.evaluate<number>(
        "(() => { const ns = delay.percentile(99.9); delay.reset(); return ns; })()",
      );
      const delayMs = Math.max(0, delayNs / 1e6 - RESOLUTION_MS);
      return readingsOf(`broker ${index + 1}`, { "loop delay p99.9 (ms)": delayMs });
    });
    return (await Promise.all(readings)).flat();
  }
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
