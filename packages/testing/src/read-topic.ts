// Reads a topic from its first to its last record of this moment, for assertions.

import type { ConsumerRecord, Millrace, Topic, TypedRecord } from "millrace";

type Place = Pick<ConsumerRecord, "offset" | "partition">;

const everything = { from: "earliest", onExpired: "deliver", onReplay: "deliver" } as const;

const byPlace = (left: Place, right: Place): number =>
  left.partition - right.partition || left.offset - right.offset;

/** By partition, then by offset. The records are copies: they may be kept. */
export async function readTopic(client: Millrace, topic: string): Promise<ConsumerRecord[]> {
  const records: ConsumerRecord[] = [];
  await using consumer = client.consumer({ topics: topic, ...everything });
  for await (const record of consumer.records({ until: "end" })) {
    records.push(record.copy());
  }
  return records.sort(byPlace);
}

/** As `readTopic`, through the typed topic's own client. */
export async function readTypedTopic<KeyIn, Key, ValueIn, Value>(
  topic: Topic<KeyIn, Key, ValueIn, Value>,
): Promise<TypedRecord<Key, Value>[]> {
  const records: TypedRecord<Key, Value>[] = [];
  await using consumer = topic.consumer(everything);
  for await (const record of consumer.records({ until: "end" })) {
    records.push(record);
  }
  return records.sort(byPlace);
}
