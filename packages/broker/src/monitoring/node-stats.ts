// Takes a node's figures once a second and keeps them: rates of what grew, percentiles of what took
// time, levels as they are. `describeStats` reads them, for the dashboard and `millrace top`.

import type { Traffic } from "../partitions/traffic.js";
import type { BrokerMetrics, ProcessFigures } from "./broker-metrics.js";
import { type DurationHistogram, percentileSince } from "./duration-histogram.js";
import { type Merge, StatsHistory } from "./stats-history.js";

export interface NodeStatsOptions {
  readonly figures: BrokerMetrics;
  readonly traffic: Traffic;
  /** Reads the process's metrics, and resets those that measure since the previous reading. */
  readonly readProcess: () => ProcessFigures;
  readonly levels: () => {
    readonly connections: number;
    readonly requestQueueBytes: number;
    readonly responseQueueBytes: number;
    /** The used part of the room that the limit of open files, and that of the heap, leave. */
    readonly filesPermille: number;
    readonly memoryPermille: number;
  };
}

/** Every series, with how its points are merged. All are whole numbers; `Us`: microseconds. */
const seriesMerges = {
  appendedRecords: "mean",
  appendedBytes: "mean",
  fetchedBytes: "mean",
  requests: "mean",
  errors: "mean",
  produceP50Us: "mean",
  produceP99Us: "max",
  fetchP99Us: "max",
  syncP50Us: "mean",
  syncP99Us: "max",
  loopDelayP99Us: "max",
  loopBusyPermille: "mean",
  cpuPermille: "mean",
  residentBytes: "max",
  heapUsedBytes: "max",
  connections: "max",
  requestQueueBytes: "max",
  responseQueueBytes: "max",
  diskFreeBytes: "mean",
  diskCapacityBytes: "max",
  filesPermille: "max",
  memoryPermille: "max",
} as const satisfies Record<string, Merge>;

export type StatsSeriesName = keyof typeof seriesMerges;
export const statsSeriesNames = Object.keys(seriesMerges) as readonly StatsSeriesName[];

interface Totals {
  readonly atMs: number;
  readonly appendedRecords: number;
  readonly appendedBytes: number;
  readonly fetchedBytes: number;
  readonly requests: number;
  readonly errors: number;
  readonly cpuSeconds: number;
}

export class NodeStats {
  readonly history = new StatsHistory(Object.values(seriesMerges));
  readonly #options: NodeStatsOptions;
  readonly #startedAtMs: number;
  readonly #earlierCounts = new Map<DurationHistogram, Float64Array>();
  #earlier: Totals;

  constructor(options: NodeStatsOptions, monotonicMs: number) {
    this.#options = options;
    this.#startedAtMs = monotonicMs;
    options.figures.platform = options.readProcess();
    this.#earlier = this.#totals(monotonicMs);
  }

  /** To be called about once a second. */
  take(monotonicMs: number): void {
    const second = Math.floor((monotonicMs - this.#startedAtMs) / 1000) - 1;
    if (second < 0) {
      return;
    }
    const { figures, readProcess } = this.#options;
    figures.platform = readProcess();
    const now = this.#totals(monotonicMs);
    const sample = this.#sample(now);
    this.history.add(
      second,
      statsSeriesNames.map((name) => sample[name]),
    );
    this.#earlier = now;
  }

  #totals(atMs: number): Totals {
    const { figures, traffic } = this.#options;
    const { durations, errorCount, platform } = figures;
    return {
      atMs,
      appendedRecords: traffic.appendedRecords,
      appendedBytes: traffic.appendedBytes,
      fetchedBytes: traffic.fetchedBytes,
      requests: durations.produce.count + durations.fetch.count + durations.other.count,
      errors: errorCount,
      cpuSeconds: platform.cpuSeconds,
    };
  }

  #sample(now: Totals): Record<StatsSeriesName, number> {
    const { figures, levels } = this.#options;
    const { platform } = figures;
    const seconds = Math.max(0.001, (now.atMs - this.#earlier.atMs) / 1000);
    const rate = (name: Exclude<keyof Totals, "atMs">): number =>
      Math.round(Math.max(0, now[name] - this.#earlier[name]) / seconds);
    const produce = this.#percentiles(figures.durations.produce);
    const fetch = this.#percentiles(figures.durations.fetch);
    const file = this.#percentiles(figures.commits.file);
    const journal = this.#percentiles(figures.commits.journal);
    // Many logs at once share the journal; else each syncs its own file.
    const sync = journal.count > file.count ? journal : file;
    const cpuSeconds = now.cpuSeconds - this.#earlier.cpuSeconds;
    return {
      appendedRecords: rate("appendedRecords"),
      appendedBytes: rate("appendedBytes"),
      fetchedBytes: rate("fetchedBytes"),
      requests: rate("requests"),
      errors: rate("errors"),
      produceP50Us: produce.p50Us,
      produceP99Us: produce.p99Us,
      fetchP99Us: fetch.p99Us,
      syncP50Us: sync.p50Us,
      syncP99Us: sync.p99Us,
      loopDelayP99Us: Math.round(platform.loopDelayP99Ms * 1000),
      loopBusyPermille: Math.round(platform.loopUtilization * 1000),
      cpuPermille: Math.round((cpuSeconds / seconds) * 1000),
      residentBytes: platform.residentBytes,
      heapUsedBytes: platform.heapUsedBytes,
      ...levels(),
      diskFreeBytes: platform.diskFreeBytes,
      diskCapacityBytes: platform.diskCapacityBytes,
    };
  }

  /** Returns the percentiles of the values recorded since the previous call. */
  #percentiles(histogram: DurationHistogram): Percentiles {
    const earlier = this.#earlierCounts.get(histogram) ?? new Float64Array(histogram.counts.length);
    const inUs = (percentile: number): number =>
      Math.round(percentileSince(histogram, earlier, percentile) * 1000);
    const count = histogram.counts.reduce(
      (sum, each, index) => sum + each - (earlier[index] ?? 0),
      0,
    );
    const found = { count, p50Us: inUs(0.5), p99Us: inUs(0.99) };
    earlier.set(histogram.counts);
    this.#earlierCounts.set(histogram, earlier);
    return found;
  }
}

interface Percentiles {
  readonly count: number;
  readonly p50Us: number;
  readonly p99Us: number;
}
