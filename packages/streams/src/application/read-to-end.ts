// Reads one partition up to its end.

import {
  Consumer,
  type ConsumerBatch,
  confirmedEnds,
  epochBefore,
} from "@millrace/client-consumer";
import { type ClusterClient, underSignal } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";

const PREFETCH_BYTES = 4 * 2 ** 20;

export interface ReadOptions {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly signal: AbortSignalLike | undefined;
  onBatch(batch: ConsumerBatch, endOffset: number, leaderEpoch: number): void;
}

/**
 * Reads the committed records below the high watermark, and returns that offset. The call thus
 * waits for the outcome of every transaction that has written to the partition before it.
 * @throws MillraceError `ABORTED`, `OFFSET_OUT_OF_RANGE`, and the errors of a consumer
 */
export async function readToEnd(client: ClusterClient, options: ReadOptions): Promise<number> {
  const { topic, partition, offset, signal, onBatch } = options;
  const reading = {
    client,
    partitions: [{ topic, partition, offset }],
    onOutOfRange: "fail",
    onExpired: "deliver",
    onReplay: "deliver",
  } as const;
  await using probe = new Consumer({ ...reading, isolation: "uncommitted" });
  const [last] = await underSignal(confirmedEnds(probe), signal);
  const end = last?.offset ?? 0;
  if (offset >= end) {
    return offset;
  }
  await using consumer = new Consumer({ ...reading, maxPrefetchBytes: PREFETCH_BYTES });
  const until = [{ topic, partition, offset: end }];
  for await (const batch of consumer.batches({ signal, until })) {
    onBatch(batch, end, epochBefore(consumer, batch, batch.lastOffset + 1));
  }
  return consumer.position(topic, partition) ?? end;
}
