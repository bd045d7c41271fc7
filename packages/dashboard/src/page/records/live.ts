// Records as they arrive: the newest 2,000 are kept, the page is painted a few times a second, and
// what is left out is said.

import type { Consumer, ConsumerRecord } from "millrace";
import type { ReadFailure, RecordSource } from "./read-ranges.js";

export interface LiveState {
  /** Newest first. */
  readonly found: readonly ConsumerRecord[];
  /** The matches since the start, of which `found` has the newest of each partition. */
  readonly matchCount: number;
  readonly perSecond: number;
  /** New records wait, because the user has scrolled down. */
  readonly isHeld?: boolean;
  /** The partitions that cannot be read at the moment. */
  readonly failures: readonly ReadFailure[];
  readonly error?: unknown;
}

const KEPT = 2_000;
const HEALTH_INTERVAL_MS = 1_000;
const PAINT_INTERVAL_MS = 250;

export interface LiveOptions {
  readonly client: RecordSource;
  readonly topic: string;
  /** Awaited for each batch before its records are looked at. */
  readonly prepare?: ((records: Iterable<ConsumerRecord>) => Promise<void>) | undefined;
  readonly matches: (record: ConsumerRecord) => boolean;
  /** Whether the list must stay as it is. */
  readonly isHeld: () => boolean;
  readonly onState: (state: LiveState) => void;
}

export interface LiveWatch {
  /** Adds partitions. The first call begins at their ends unless they are new, and later ones at their starts. */
  include(partitions: readonly number[], areNew: boolean): void;
  stop(): void;
}

/** Keeps the first records of each partition, so that a burst in one pushes no other out of the list. */
export function keepNewest<Found extends { readonly partition: number }>(
  newestFirst: readonly Found[],
  most: number,
): Found[] {
  const counts = new Map<number, number>();
  const ranked = newestFirst.map((record, index) => {
    const rank = counts.get(record.partition) ?? 0;
    counts.set(record.partition, rank + 1);
    return { record, index, rank };
  });
  return ranked
    .sort((one, other) => one.rank - other.rank)
    .slice(0, most)
    .sort((one, other) => one.index - other.index)
    .map(({ record }) => record);
}

export function watchLive(options: LiveOptions): LiveWatch {
  const { isHeld, onState } = options;
  let found: ConsumerRecord[] = [];
  let shown = found;
  let seen = 0;
  let matchCount = 0;
  let isDirty = true;
  let rate = 0;
  let status: Pick<LiveState, "failures" | "error"> = { failures: [] };
  const update = (change: Partial<typeof status>): void => {
    status = { ...status, ...change };
    isDirty = true;
  };
  const stop = new AbortController();
  const followed = new Set<number>();
  const include = (wanted: readonly number[], areNew: boolean): void => {
    const from = followed.size === 0 && !areNew ? "latest" : "earliest";
    const partitions = wanted.filter((partition) => !followed.has(partition));
    if (partitions.length === 0) {
      return;
    }
    for (const partition of partitions) {
      followed.add(partition);
    }
    follow(options, { from, partitions }, stop.signal, {
      onFailures(own) {
        const others = status.failures.filter(({ partition }) => !partitions.includes(partition));
        update({ failures: [...others, ...own] });
      },
      onRecords(matches, count) {
        seen += count;
        matchCount += matches.length;
        const fresh = matches.slice(-KEPT).map((record) => record.copy());
        found = keepNewest([...fresh.reverse(), ...found], KEPT);
        isDirty = true;
      },
    }).catch((error: unknown) => update({ error }));
  };
  const paint = setInterval(() => {
    const now = seen / (PAINT_INTERVAL_MS / 1000);
    seen = 0;
    rate = rate * 0.75 + now * 0.25;
    if (isDirty || rate > 0.05) {
      const isStill = shown.length > 0 && isHeld();
      shown = isStill ? shown : found;
      isDirty = isStill;
      onState({ ...status, found: shown, matchCount, perSecond: rate, isHeld: isStill });
    }
  }, PAINT_INTERVAL_MS);
  return {
    include,
    stop() {
      stop.abort();
      clearInterval(paint);
    },
  };
}

interface Listeners {
  /** Gets the matches of a batch, and the number of its records. */
  readonly onRecords: (matches: readonly ConsumerRecord[], seen: number) => void;
  readonly onFailures: (failures: readonly ReadFailure[]) => void;
}

async function follow(
  { client, matches, prepare, topic }: LiveOptions,
  {
    from,
    partitions,
  }: { readonly from: "earliest" | "latest"; readonly partitions: readonly number[] },
  signal: AbortSignal,
  { onFailures, onRecords }: Listeners,
): Promise<void> {
  const consumer = client.consumer({
    partitions: partitions.map((partition) => ({ topic, partition })),
    from,
    onCorrupt: "skip",
    // The page shows a few records of many: checking all of them would be most of its work.
    checkCrcs: false,
  });
  const timer = setInterval(() => onFailures(failuresOf(consumer, partitions)), HEALTH_INTERVAL_MS);
  try {
    for await (const batch of consumer.batches({ signal })) {
      const records = [...batch];
      await prepare?.(records);
      onRecords(records.filter(matches), batch.recordCount);
    }
  } finally {
    clearInterval(timer);
    await consumer.close();
  }
}

function failuresOf(consumer: Consumer, all: readonly number[]): readonly ReadFailure[] {
  return consumer.health().partitions.flatMap((health) => {
    if (health.state !== "stalled" || health.stalledMs < HEALTH_INTERVAL_MS) {
      return [];
    }
    const partitions = health.partition === null ? all : [health.partition];
    return partitions.map((partition) => ({ partition, reason: health.reason }));
  });
}
