// As bundled.mts, for the package that has no test broker.

import { Millrace, type RecordMetadata } from "millrace";

async function main(): Promise<void> {
  const client = new Millrace();
  const topic = `orders-${Date.now()}`;
  await client.admin().createTopic(topic);
  const producer = client.producer({ compression: "zstd" });
  const sent: RecordMetadata = await producer.send({ topic, value: "paid" });
  // @ts-expect-error: the types are real, so a record needs a topic.
  await producer.send({ value: "paid" }).catch(() => {});
  const consumer = client.consumer({ topics: topic, from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    console.log(`stored at ${sent.offset}: ${record.text()}`);
  }
  await client.close();
}

void main();
