// kafkajs with a handler for whole batches. By default it would commit after each of them.

import kafkajs from "kafkajs";
import { createKafkaTopic } from "../../kafka-topic.js";
import { serveShapes } from "../load.js";

await serveShapes(async (task, onValue) => {
  const { address, topic } = task;
  await createKafkaTopic(task, task.partitions);
  const kafka = new kafkajs.Kafka({
    brokers: [address],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30_000,
  });
  const consumer = kafka.consumer({ groupId: topic });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  let committedMs = 0;
  await consumer.run({
    autoCommit: false,
    async eachBatch(payload) {
      for (const { value } of payload.batch.messages) {
        onValue(String(value));
      }
      if (performance.now() > committedMs + 5_000) {
        committedMs = performance.now();
        await payload.commitOffsetsIfNecessary(payload.uncommittedOffsets());
      }
    },
  });
  return async () => {
    const producer = kafka.producer();
    await producer.connect();
    return {
      send: (messages) => producer.send({ topic, messages }),
      close: () => producer.disconnect(),
    };
  };
});
