// Reads ranges of offsets to their ends, and reports each partition that could not be read.

import type { Consumer, ConsumerOptions, ConsumerRecord } from "millrace";

export interface RecordSource {
  consumer(options: ConsumerOptions): Consumer;
}

export interface Range {
  readonly partition: number;
  /** The first offset, and the offset behind the last. */
  readonly from: number;
  readonly to: number;
}

/** A partition that could not be read. */
export interface ReadFailure {
  readonly partition: number;
  readonly reason: string;
}

export interface RangeReading {
  readonly failures: readonly ReadFailure[];
  /** How many offsets were skipped because their batches are corrupt. */
  readonly corruptRecords: number;
}

export interface ReadOptions {
  readonly client: RecordSource;
  readonly topic: string;
  readonly ranges: readonly Range[];
  readonly signal?: AbortSignal;
  /** Awaited for each batch before its records are looked at. */
  readonly prepare?: ((records: Iterable<ConsumerRecord>) => Promise<void>) | undefined;
  readonly onBatch: (records: readonly ConsumerRecord[]) => void;
  /** Called with the reason, while a range waits for an open transaction. */
  readonly onWait?: (reason: string) => void;
}

/** Ranges up to this length are fetched in small responses. */
const SHORT_RANGE = 400;
/** How often the health of the open ranges is checked. */
const CHECK_INTERVAL_MS = 500;
/** A leader election takes less time than this. */
const STALLED_MS_MAX = 6_000;
const SILENCE_MS_MAX = 30_000;

/**
 * Resolves when every range is read or has failed, or when `signal` aborts. A range counts as read
 * only when the consumer's position has passed its end.
 */
export async function readRanges(options: ReadOptions): Promise<RangeReading> {
  const { client, onBatch, ranges, signal, topic } = options;
  const isShort = ranges.every(({ from, to }) => to - from <= SHORT_RANGE);
  const consumer = client.consumer({
    partitions: ranges.map(({ from, partition }) => ({ topic, partition, offset: from })),
    onCorrupt: "skip",
    maxWaitMs: 100,
    ...(isShort ? { maxPartitionBytes: 128 * 1024, maxPrefetchBytes: 1024 * 1024 } : {}),
  });
  const progress = new Progress(consumer, topic, ranges);
  const until = ranges.map(({ partition, to }) => ({ topic, partition, offset: to }));
  const timer = setInterval(() => progress.check(options.onWait), CHECK_INTERVAL_MS);
  const stop = signal ? AbortSignal.any([signal, progress.signal]) : progress.signal;
  try {
    for await (const batch of consumer.batches({ signal: stop, until })) {
      const records = [...batch];
      await options.prepare?.(records);
      onBatch(records);
      progress.lastBatchMs = Date.now();
    }
  } catch (error) {
    if (!stop.aborted) {
      throw error;
    }
  } finally {
    clearInterval(timer);
    await consumer.close();
  }
  return progress;
}

/** Counts corrupt records, and gives up the ranges that cannot be read. */
class Progress implements RangeReading {
  readonly failures: ReadFailure[] = [];
  corruptRecords = 0;
  lastBatchMs = Date.now();
  readonly #consumer: Consumer;
  readonly #topic: string;
  /** The end of each open range, by partition. */
  readonly #ends: Map<number, number>;
  readonly #finished = new AbortController();

  constructor(consumer: Consumer, topic: string, ranges: readonly Range[]) {
    this.#consumer = consumer;
    this.#topic = topic;
    this.#ends = new Map(ranges.map(({ partition, to }) => [partition, to]));
    consumer.on("gap", ({ fromOffset, partition, reason, toOffset }) => {
      if (reason === "corrupt") {
        const end = Math.min(toOffset, this.#ends.get(partition) ?? 0);
        this.corruptRecords += Math.max(0, end - fromOffset);
      }
    });
  }

  /** Aborts when the last open range has failed. */
  get signal(): AbortSignal {
    return this.#finished.signal;
  }

  check(onWait: ReadOptions["onWait"]): void {
    for (const { offset, partition } of this.#consumer.positions()) {
      if (offset >= (this.#ends.get(partition) ?? 0)) {
        this.#ends.delete(partition);
      }
    }
    for (const health of this.#consumer.health().partitions) {
      if (health.state === "stalled" && health.code === "TRANSACTION_OPEN") {
        this.lastBatchMs = Date.now();
        onWait?.(health.reason);
      } else if (health.state === "stalled" && health.stalledMs >= STALLED_MS_MAX) {
        this.#fail(
          health.partition === null ? this.#ends.keys() : [health.partition],
          health.reason,
        );
      }
    }
    if (Date.now() - this.lastBatchMs >= SILENCE_MS_MAX) {
      this.#fail(this.#ends.keys(), `no response within ${SILENCE_MS_MAX / 1000} s`);
    }
  }

  #fail(partitions: Iterable<number>, reason: string): void {
    for (const partition of [...partitions].filter((each) => this.#ends.has(each))) {
      const end = this.#ends.get(partition) as number;
      this.#ends.delete(partition);
      this.failures.push({ partition, reason });
      if (this.#ends.size === 0) {
        this.#finished.abort();
      } else if (this.#consumer.partitions().some((each) => each.partition === partition)) {
        this.#consumer.seek(this.#topic, partition, end);
      }
    }
  }
}
