// The load with Millrace's SDK at its defaults.

import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Sdk from "millrace";
import { serveLoad } from "./load.js";

await serveLoad(async (task, onValue) => {
  const { address, compression, partitions, replicas, root, topic, topicConfig } = task;
  const { Millrace } = createRequire(join(root, "package.json"))("millrace") as typeof Sdk;
  const client = new Millrace(address);
  const admin = client.admin();
  // A broker that is still joining would get replicas, but lead none of them.
  const running = async (): Promise<number> =>
    (await admin.describeCluster()).brokers.filter(({ state }) => state === "running").length;
  while ((await running()) < replicas) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  await admin.createTopic(topic, { partitions, replicationFactor: replicas, config: topicConfig });
  const consumer = client.consumer({ group: "service", topics: topic, from: "earliest" });
  void (async () => {
    for await (const batch of consumer.batches()) {
      for (const { value } of batch) {
        onValue(value as Uint8Array);
      }
    }
  })();
  const producer = client.producer({ compression });
  return (records) => producer.send(records.map(({ key, value }) => ({ topic, key, value })));
});
