// Millrace's SDK at its defaults, with a handler for each record.

import { awaitBrokers, sdkOf } from "../../sdk.js";
import { serveShapes } from "../load.js";

const KEYS_AT_ONCE = 16;

await serveShapes(async ({ address, orderBy, partitions, replicas, root, topic }, onValue) => {
  const { Millrace } = sdkOf(root);
  const reader = new Millrace(address);
  await awaitBrokers(reader.admin(), replicas);
  await reader.admin().createTopic(topic, { partitions, replicationFactor: replicas });
  const consumer = reader.consumer({ group: topic, topics: topic, from: "earliest" });
  const options = orderBy === "key" ? { orderBy, concurrency: KEYS_AT_ONCE } : {};
  void consumer.run((record) => onValue(record.text() ?? ""), options);
  return async () => {
    const client = new Millrace(address);
    const producer = client.producer();
    return {
      send(messages) {
        const records = messages.map(({ key, value }) => ({ topic, key, value }));
        return producer.send(records.length === 1 && records[0] ? records[0] : records);
      },
      close: () => client.close(),
    };
  };
});
