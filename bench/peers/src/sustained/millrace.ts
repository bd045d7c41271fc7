// The load with Millrace's SDK at its defaults.

import { awaitBrokers, sdkOf } from "../sdk.js";
import { serveLoad } from "./load.js";

await serveLoad(async (task, onValue, resting) => {
  const { address, compression, partitions, replicas, root, topic, topicConfig } = task;
  const { Millrace } = sdkOf(root);
  const client = new Millrace(address);
  const admin = client.admin();
  await awaitBrokers(admin, replicas);
  await admin.createTopic(topic, { partitions, replicationFactor: replicas, config: topicConfig });
  const consumer = client.consumer({ group: "service", topics: topic, from: "earliest" });
  void (async () => {
    for await (const batch of consumer.batches()) {
      await resting();
      for (const { value } of batch) {
        onValue(value as Uint8Array);
      }
    }
  })();
  const producer = client.producer({ compression });
  return (records) => producer.send(records);
});
