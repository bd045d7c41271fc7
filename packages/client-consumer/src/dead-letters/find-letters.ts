// Finds the dead letters of one record through the brokers' index.

import { MillraceError, type Offset, type ResponseOf } from "@millrace/protocol";
import { LETTER_OFFSET_HEADER } from "@millrace/protocol/internal";
import type { PageRanges } from "./dead-letter-pages.js";
import type { Source } from "./replay-evidence.js";

/** Returns a page for each letter about this offset, whichever its source partition and its group. */
export async function findLetters(
  { client, signal, topic }: Source,
  failedOffset: Offset,
): Promise<PageRanges[]> {
  const options = { signal, timeoutMs: client.requestTimeoutMs, isIdleTimeout: true };
  const header = { key: LETTER_OFFSET_HEADER, value: String(failedOffset) };
  const wanted = { name: null, header, sinceMs: -1, wantsLast: false, maxBytes: 0 };
  const currentTopic = async () => {
    await client.metadata.refresh([topic], { signal });
    return await client.metadata.topic(topic, { signal });
  };
  const search = (partition: number, offset: Offset): Promise<ResponseOf<"searchRecords">> =>
    client.retry(async () => {
      const { partitions, topicId } = await currentTopic();
      const nodeId = partitions[partition]?.leaderId ?? -1;
      if (nodeId < 0) {
        throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
      }
      const request = { ...wanted, topicId, partition, offset };
      return (await client.request({ nodeId }, "searchRecords", request, { signal })).body;
    }, options);

  const pages: PageRanges[] = [];
  for (const { partition } of (await client.retry(currentTopic, options)).partitions) {
    for (let offset: Offset | null = 0; offset !== null; ) {
      const { nextOffset, record }: ResponseOf<"searchRecords"> = await search(partition, offset);
      if (record !== null) {
        pages.push(new Map([[partition, { from: record.offset, to: record.offset + 1 }]]));
      }
      offset = nextOffset;
    }
  }
  return pages;
}
