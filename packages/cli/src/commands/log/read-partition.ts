// Reads a partition's batches as they are stored, with their producers' sequence numbers.

import { type ClusterClient, errorFromItem } from "@millrace/client-core";
import {
  batchHeaders,
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
  type Offset,
  plainFetch,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

const READ_BYTES = 4 * 1024 * 1024;
const TIMEOUT_MS = 30_000;

export interface PartitionRead {
  readonly topic: string;
  readonly partition: number;
  readonly firstOffset: Offset;
  readonly signal: AbortSignalLike;
}

/** Yields the batches from `firstOffset`, or the log's later start, up to its present end. */
export async function* readPartition(
  client: ClusterClient,
  { firstOffset, partition, signal, topic }: PartitionRead,
): AsyncGenerator<Uint8Array> {
  const ask = <T>(request: (place: Place) => Promise<T>): Promise<T> =>
    client.retry(
      async () => {
        const { partitions, topicId } = await client.metadata.topic(topic, { signal });
        const leader = { nodeId: partitions[partition]?.leaderId ?? -1 };
        return await request({ leader, wanted: { topicId, partition, currentLeaderEpoch: -1 } });
      },
      { signal, timeoutMs: TIMEOUT_MS },
    );
  const offsetAt = (timestamp: number): Promise<Offset> =>
    ask(async ({ leader, wanted }) => {
      const request = { isolationLevel: 0, partitions: [{ ...wanted, timestamp }] };
      const { body } = await client.request(leader, "listOffsets", request, { signal });
      return successOf(body.partitions).offset;
    });
  const endOffset = await offsetAt(LATEST_TIMESTAMP);
  let offset = Math.max(firstOffset, await offsetAt(EARLIEST_TIMESTAMP));
  while (offset < endOffset) {
    const bytes = await ask(async ({ leader, wanted }) => {
      const request = plainFetch({ maxWaitMs: 1_000, maxBytes: READ_BYTES, isolationLevel: 2 }, [
        { ...wanted, fetchOffset: offset },
      ]);
      const { body, records } = await client.request(leader, "fetch", request, { signal });
      successOf(body.partitions);
      return records;
    });
    offset = ([...batchHeaders(bytes)].at(-1)?.header.lastOffset ?? offset - 1) + 1;
    yield bytes;
  }
}

interface Place {
  readonly leader: { readonly nodeId: number };
  readonly wanted: { topicId: string; partition: number; currentLeaderEpoch: number };
}

function successOf<Item extends { errorCode: number; errorMessage?: string | null }>(
  items: readonly Item[],
): Item {
  const [item] = items as [Item];
  if (item.errorCode !== 0) {
    throw errorFromItem({ errorCode: item.errorCode, errorMessage: item.errorMessage ?? null });
  }
  return item;
}
