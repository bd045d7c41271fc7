// Reads a topic from its first to its last record of this moment, for assertions.

import type { ConsumerRecord, Millrace } from "millrace";

/** By partition, then by offset. The records are copies: they may be kept. */
export async function readTopic(client: Millrace, topic: string): Promise<ConsumerRecord[]> {
  const records: ConsumerRecord[] = [];
  await using consumer = client.consumer({
    topics: topic,
    from: "earliest",
    onExpired: "deliver",
    onReplay: "deliver",
  });
  for await (const record of consumer.records({ until: "end" })) {
    records.push(record.copy());
  }
  return records.sort(
    (left, right) => left.partition - right.partition || left.offset - right.offset,
  );
}
