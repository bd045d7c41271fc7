// Reads a topic from its first to its last record of this moment, for assertions.

import type { ConsumerRecord, EndPosition, Millrace, Topic, TypedRecord } from "millrace";

type Place = Pick<ConsumerRecord, "offset" | "partition">;

const everything = { from: "earliest", onExpired: "deliver", onReplay: "deliver" } as const;

const byPlace = (left: Place, right: Place): number =>
  left.partition - right.partition || left.offset - right.offset;

/**
 * The SDK's transactions end by themselves, so the read waits for them. That of a Kafka client is the
 * test's own, and ends only when the test goes on, so the read stops in front of it.
 */
async function endOf(client: Millrace, topic: string): Promise<EndPosition> {
  const admin = client.admin();
  const { partitions } = await admin.describeTopic(topic);
  const blocking = new Set(partitions.flatMap((it) => it.openTransaction?.producerId ?? []));
  const transactions = blocking.size === 0 ? [] : await admin.transactions.list();
  const isHeldByTest = transactions.some(
    ({ producerId, state, transactionalId }) =>
      blocking.has(producerId) && state === "open" && transactionalId !== null,
  );
  if (!isHeldByTest) {
    return "end";
  }
  const ends = await admin.listOffsets(topic, "latest");
  return ends.map(({ offset, partition }) => ({ topic, partition, offset: offset ?? 0 }));
}

/** By partition, then by offset. The records are copies: they may be kept. */
export async function readTopic(client: Millrace, topic: string): Promise<ConsumerRecord[]> {
  const records: ConsumerRecord[] = [];
  await using consumer = client.consumer({ topics: topic, ...everything });
  for await (const record of consumer.records({ until: await endOf(client, topic) })) {
    records.push(record.copy());
  }
  return records.sort(byPlace);
}

/** As `readTopic`, through the typed topic's own client. */
export async function readTypedTopic<KeyIn, Key, ValueIn, Value>(
  client: Millrace,
  topic: Topic<KeyIn, Key, ValueIn, Value>,
): Promise<TypedRecord<Key, Value>[]> {
  const records: TypedRecord<Key, Value>[] = [];
  await using consumer = topic.consumer(everything);
  for await (const record of consumer.records({ until: await endOf(client, topic.name) })) {
    records.push(record);
  }
  return records.sort(byPlace);
}
