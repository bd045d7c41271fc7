// Reads a topic's records in time order, the newest or the oldest first, until enough are found or
// all are read. It reads the partitions in stretches and keeps them level in time.

import type { ConsumerRecord } from "millrace";
import { type Range, type ReadFailure, type RecordSource, readRanges } from "./read-ranges.js";

export interface SearchState {
  readonly status: "reading" | "waiting" | "done" | "failed";
  /** The matches in time order. */
  readonly found: readonly ConsumerRecord[];
  readonly readRecords: number;
  /** The records read, and the offsets that are left: an upper bound until all are read. */
  readonly totalRecords: number;
  readonly readBytes: number;
  /** The partitions whose range was read to its end. */
  readonly completePartitions: readonly number[];
  /** The partitions that were read in part or not yet, and can be read on. */
  readonly openPartitions: readonly number[];
  readonly failures: readonly ReadFailure[];
  readonly corruptRecords: number;
  readonly error?: unknown;
}

export interface SearchOptions {
  readonly client: RecordSource;
  readonly topic: string;
  readonly ranges: readonly Range[];
  /** The partitions that have no range because their offsets are unknown. */
  readonly failures?: readonly ReadFailure[];
  /** This partition is read first and fastest, and matches appear without waiting for others. */
  readonly likelyPartition?: number | undefined;
  readonly newestFirst: boolean;
  /** Awaited for each batch before its records are looked at. */
  readonly prepare?: ((records: Iterable<ConsumerRecord>) => Promise<void>) | undefined;
  readonly matches: (record: ConsumerRecord) => boolean;
  readonly onState: (state: SearchState) => void;
}

interface PartitionScan {
  readonly partition: number;
  /** The unread offsets: the first, and the offset behind the last. */
  from: number;
  to: number;
  /** The median timestamp of the last stretch, negated when the newest come first. Single odd ones do not move it. */
  reached: number;
  hasFailed: boolean;
}

const FIRST_STRETCH = 200;
const LONGEST_STRETCH = 20_000;
/** The records that all partitions together get in the first round. */
const FIRST_ROUND = 4_000;

export class RecordSearch {
  readonly #options: SearchOptions;
  readonly #sign: number;
  readonly #places: readonly PartitionScan[];
  readonly #failures: ReadFailure[];
  #found: ConsumerRecord[] = [];
  #stretch: number;
  #readRecords = 0;
  #readBytes = 0;
  #corruptRecords = 0;
  #stop: AbortController | undefined;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#sign = options.newestFirst ? -1 : 1;
    this.#failures = [...(options.failures ?? [])];
    this.#places = options.ranges.map(({ from, partition, to }) => ({
      partition,
      from,
      to: Math.max(from, to),
      reached: Number.NEGATIVE_INFINITY,
      hasFailed: false,
    }));
    const each = Math.ceil(FIRST_ROUND / Math.max(1, this.#places.length));
    this.#stretch = Math.max(5, Math.min(FIRST_STRETCH, each));
  }

  stop(): void {
    this.#stop?.abort();
  }

  /**
   * Continues until `wanted` records are found in all. Never rejects.
   * @returns the last state; undefined if the search was stopped, or has failed
   */
  async find(wanted: number): Promise<SearchState | undefined> {
    this.#stop?.abort();
    const stop = new AbortController();
    this.#stop = stop;
    try {
      while (!stop.signal.aborted && this.#gapless().length < wanted && this.#open.length > 0) {
        this.#report("reading");
        await this.#readRound(stop.signal);
        this.#stretch = Math.min(LONGEST_STRETCH, this.#stretch * 2);
      }
      if (this.#stop === stop) {
        const state = this.#report(this.#open.length === 0 ? "done" : "waiting");
        return stop.signal.aborted ? undefined : state;
      }
    } catch (error) {
      if (this.#stop === stop) {
        this.#report("failed", error);
      }
    }
    return undefined;
  }

  get #open(): readonly PartitionScan[] {
    return this.#places.filter(({ from, hasFailed, to }) => from < to && !hasFailed);
  }

  #report(status: SearchState["status"], error?: unknown): SearchState {
    const isInterrupted = status === "failed" || this.#stop?.signal.aborted === true;
    const showsAll = isInterrupted || this.#options.likelyPartition !== undefined;
    const numbers = (places: readonly PartitionScan[]): number[] =>
      places.map((each) => each.partition);
    const state: SearchState = {
      status,
      found: showsAll ? this.#found : this.#gapless(),
      readRecords: this.#readRecords,
      totalRecords: this.#places.reduce((sum, { from, to }) => sum + to - from, this.#readRecords),
      readBytes: this.#readBytes,
      completePartitions: numbers(this.#places.filter(({ from, to }) => from >= to)),
      openPartitions: numbers(this.#open),
      failures: [...this.#failures],
      corruptRecords: this.#corruptRecords,
      error,
    };
    this.#options.onState(state);
    return state;
  }

  /** Returns the matches up to the time that every readable partition has reached. */
  #gapless(): readonly ConsumerRecord[] {
    const horizon = Math.min(...this.#open.map(({ reached }) => reached));
    return this.#found.filter(({ timestamp }) => this.#sign * timestamp <= horizon);
  }

  /** Returns one stretch of each partition that is not ahead of the others. */
  #nextRanges(): readonly Range[] {
    const { likelyPartition, newestFirst } = this.#options;
    const rangeOf = ({ from, partition, to }: PartitionScan, length: number): Range =>
      newestFirst
        ? { partition, from: Math.max(from, to - length), to }
        : { partition, from, to: Math.min(to, from + length) };
    const likely = this.#open.find(({ partition }) => partition === likelyPartition);
    const others = this.#open
      .filter((place) => place !== likely)
      .sort((one, other) => one.reached - other.reached || 0);
    const unstarted = others.filter(({ reached }) => !Number.isFinite(reached)).length;
    const chosen = others.slice(0, Math.max(unstarted, Math.ceil(others.length / 2)));
    const ranges = chosen.map((place) => rangeOf(place, this.#stretch));
    if (likely === undefined) {
      return ranges;
    }
    // The likely partition gets the first round alone, and half of every later round.
    const first = rangeOf(likely, this.#stretch * Math.max(1, chosen.length));
    return this.#readRecords === 0 ? [first] : [first, ...ranges];
  }

  async #readRound(signal: AbortSignal): Promise<void> {
    const { client, matches, newestFirst, prepare, topic } = this.#options;
    const ranges = this.#nextRanges();
    const found: ConsumerRecord[] = [];
    const times = new Map<number, number[]>(ranges.map(({ partition }) => [partition, []]));
    const onRecord = (record: ConsumerRecord): void => {
      const { key, partition, timestamp, value } = record;
      this.#readBytes += (value?.length ?? 0) + (key?.length ?? 0);
      times.get(partition)?.push(this.#sign * timestamp);
      if (matches(record)) {
        found.push(record.copy());
      }
    };
    const onBatch = (records: readonly ConsumerRecord[]): void => records.forEach(onRecord);
    const reading = await readRanges({ client, topic, ranges, signal, prepare, onBatch });
    if (signal.aborted) {
      return;
    }
    this.#found = [...this.#found, ...found].sort(
      (one, other) => this.#sign * (one.timestamp - other.timestamp || one.offset - other.offset),
    );
    this.#failures.push(...reading.failures);
    this.#corruptRecords += reading.corruptRecords;
    this.#readRecords += reading.corruptRecords;
    const failed = new Set(reading.failures.map(({ partition }) => partition));
    const read = new Map(ranges.map((range) => [range.partition, range]));
    for (const place of this.#places) {
      const range = read.get(place.partition);
      place.hasFailed ||= failed.has(place.partition);
      if (range !== undefined && !place.hasFailed) {
        const own = Float64Array.from(times.get(place.partition) ?? []).sort();
        this.#readRecords += own.length;
        place.reached = own[(own.length - 1) >> 1] ?? place.reached;
        if (newestFirst) {
          place.to = range.from;
        } else {
          place.from = range.to;
        }
      }
    }
  }
}
