// A program that is type-checked, and then bundled and run without node_modules.

import { Millrace, type RecordMetadata } from "millrace";
import { createTestBroker } from "millrace/testing";

async function main(): Promise<void> {
  const broker = await createTestBroker({ topics: ["orders"] });
  const client: Millrace = new Millrace(broker.url);
  const producer = client.producer({ compression: "zstd" });
  const sent: RecordMetadata = await producer.send({ topic: "orders", value: "paid" });
  // @ts-expect-error: the types are real, so a record needs a topic.
  await producer.send({ value: "paid" }).catch(() => {});
  console.log(`stored at ${sent.offset}: ${(await broker.records("orders"))[0]?.text()}`);
  await client.close();
  await broker.close();
}

void main();
