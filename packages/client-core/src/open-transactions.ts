// An open transaction hides the acknowledged records behind it. These are the rules for callers that need those.

import {
  behindTransaction,
  LATEST_TIMESTAMP,
  MillraceError,
  type Offset,
} from "@millrace/protocol";
import type { ClusterClient } from "./cluster-client.js";
import { errorFromItem } from "./connection/connection-errors.js";
import type { MetadataCache } from "./metadata/metadata-cache.js";
import type { RetryOptions } from "./retry.js";

type Client = Pick<ClusterClient, "request" | "retry"> & {
  readonly metadata: Pick<MetadataCache, "refresh" | "topic">;
};

/**
 * Resolves when every record that the topic has acknowledged so far can be read. Later transactions
 * do not hold it up.
 * @throws MillraceError `OFFSET_NOT_AVAILABLE` if a transaction outlasts `timeoutMs`, ...
 */
export function whenTransactionsEnded(
  client: Client,
  topic: string,
  options: RetryOptions,
): Promise<void> {
  const { signal } = options;
  const ends = new Map<number, Offset>();
  const ask = async (nodeId: number, topicId: string, led: readonly number[]): Promise<void> => {
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${led[0]} has no leader`);
    }
    const latest = { topicId, timestamp: LATEST_TIMESTAMP, currentLeaderEpoch: -1 };
    const partitions = led.map((partition) => ({ ...latest, partition }));
    const request = { isolationLevel: 0, isReadEnd: true, partitions };
    const { body } = await client.request({ nodeId }, "listOffsets", request, { signal });
    for (const found of body.partitions) {
      if (found.errorCode !== 0) {
        throw errorFromItem(found);
      }
      ends.set(found.partition, ends.get(found.partition) ?? found.offset);
    }
    const open = body.openTransactions?.find(
      ({ firstOffset, partition }) => firstOffset < (ends.get(partition) ?? 0),
    );
    if (open !== undefined) {
      throw behindTransaction({ topic, partition: open.partition }, open);
    }
  };
  const attempt = async (): Promise<void> => {
    // The cache may lack partitions.
    await client.metadata.refresh([topic], { signal });
    const { partitions, topicId } = await client.metadata.topic(topic, { signal });
    const byLeader = Map.groupBy(partitions.keys(), (at) => partitions[at]?.leaderId ?? -1);
    await Promise.all(Array.from(byLeader, ([nodeId, led]) => ask(nodeId, topicId, led)));
  };
  return client.retry(attempt, { ...options, operation: `finding the end of ${topic}` });
}

/**
 * Whether a reader's start is looked up among the records behind open transactions too. A reader of only
 * the new records starts in front of them, because it would miss a transaction that commits later.
 */
export const mayStartPastTransactions = (start: object | string): boolean =>
  typeof start === "object" && ("timestamp" in start || ("last" in start && start.last !== 0));
