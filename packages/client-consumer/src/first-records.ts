// Reads the first record at or after an offset, in several partitions together.

import { AbortSource, onAbort } from "@millrace/client-core";
import type { AbortSignalLike, Timer } from "@millrace/runtime";
import type { ClusterPort } from "./cluster-port.js";
import { Consumer } from "./consumer.js";
import type { ConsumerRecord } from "./consumer-record.js";

export interface FirstRecordPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** The search ends at this offset. Without it, the search waits for a record. */
  readonly end?: number;
}

/** Offsets may hold no record, so a timer checks whether the consumer has passed them. */
const END_CHECK_MS = 20;

/**
 * Returns the records by `topic-partition`, and null where no record lies before `end`. A partition
 * that has no result when `signal` aborts is left out.
 */
export async function firstRecords(
  client: ClusterPort,
  places: readonly FirstRecordPlace[],
  signal: AbortSignalLike,
): Promise<ReadonlyMap<string, ConsumerRecord | null>> {
  const records = new Map<string, ConsumerRecord | null>();
  if (places.length === 0 || signal.aborted) {
    return records;
  }
  await using consumer = new Consumer({
    onExpired: "deliver",
    client,
    partitions: places.map(({ offset, partition, topic }) => ({ topic, partition, offset })),
    maxPartitionBytes: 1,
    onCorrupt: "skip",
  });
  const stop = new AbortSource();
  const settle = (name: string, record: ConsumerRecord | null): void => {
    records.set(name, records.get(name) ?? record);
    if (records.size === places.length) {
      stop.abort("every partition has a result");
    }
  };
  const ends = new Map(places.map(({ end, partition, topic }) => [`${topic}-${partition}`, end]));
  let timer: Timer | undefined;
  const checkEnds = (): void => {
    for (const { offset, partition, topic } of consumer.positions()) {
      const name = `${topic}-${partition}`;
      if (offset >= (ends.get(name) ?? Number.POSITIVE_INFINITY)) {
        settle(name, null);
      }
    }
    timer = client.runtime.clock.setTimer(END_CHECK_MS, checkEnds);
  };
  const stopListening = onAbort(signal, () => stop.abort(signal.reason));
  try {
    timer = client.runtime.clock.setTimer(END_CHECK_MS, checkEnds);
    for await (const record of consumer.records({ signal: stop.signal })) {
      const { partition, topic } = record;
      consumer.pause([{ topic, partition }]);
      settle(`${topic}-${partition}`, record.copy());
    }
  } finally {
    timer?.cancel();
    stopListening();
  }
  return records;
}
