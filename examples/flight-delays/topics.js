// Connects to the broker and creates the example's topics.

import { Millrace } from "millrace";

export async function connect(url) {
  const client = new Millrace(url ?? "ws://127.0.0.1:9092");
  const admin = client.admin();
  await admin.createTopic("flights", { ifNotExists: true, partitions: 3 });
  await admin.createTopic("delays", { ifNotExists: true, config: { "cleanup.policy": "compact" } });
  return client;
}
