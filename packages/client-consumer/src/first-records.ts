// Reads the first record at or after an offset, in several partitions together.

import type { AbortSignalLike } from "@millrace/runtime";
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

/**
 * Returns the records by `topic-partition`, and null where no record lies before `end`. A partition
 * that has no result when `signal` aborts is left out.
 */
export async function firstRecords(
  client: ClusterPort,
  places: readonly FirstRecordPlace[],
  signal: AbortSignalLike,
  isolation: "committed" | "uncommitted" = "committed",
): Promise<ReadonlyMap<string, ConsumerRecord | null>> {
  const records = new Map<string, ConsumerRecord | null>();
  if (places.length === 0 || signal.aborted) {
    return records;
  }
  await using consumer = new Consumer({
    onExpired: "deliver",
    onReplay: "deliver",
    client,
    isolation,
    partitions: places.map(({ offset, partition, topic }) => ({ topic, partition, offset })),
    maxPartitionBytes: 1,
    onCorrupt: "skip",
  });
  const { subscription } = Consumer.coreOf(consumer);
  const until = places.map(({ end = Number.MAX_SAFE_INTEGER, partition, topic }) => ({
    topic,
    partition,
    offset: end,
  }));
  try {
    for await (const record of consumer.records({ signal, until })) {
      const { partition, topic } = record;
      records.set(`${topic}-${partition}`, record.copy());
      // Unlike a seek to the bound, this leaves the fetches of the other partitions alone.
      subscription.state(topic, partition).skipTo(Number.MAX_SAFE_INTEGER);
    }
  } catch (error) {
    if (!signal.aborted) {
      throw error;
    }
  }
  for (const { offset: end, partition, topic } of until) {
    const name = `${topic}-${partition}`;
    if (!records.has(name) && (subscription.find(topic, partition)?.position ?? -1) >= end) {
      records.set(name, null);
    }
  }
  return records;
}
