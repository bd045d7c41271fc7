// Confluent's client with a handler for whole batches, and without its pauses between fetches.

import confluent from "@confluentinc/kafka-javascript";
import { createKafkaTopic } from "../../kafka-topic.js";
import { serveShapes } from "../load.js";

await serveShapes(async (task, onValue) => {
  const { address, topic } = task;
  await createKafkaTopic(task, task.partitions);
  const { Kafka, logLevel } = confluent.KafkaJS;
  const kafka = new Kafka({
    "socket.nagle.disable": true,
    kafkaJS: { brokers: [address], logLevel: logLevel.NOTHING },
  });
  const consumer = kafka.consumer({
    "group.id": topic,
    "auto.offset.reset": "earliest",
    "fetch.queue.backoff.ms": 10,
    "js.consumer.max.batch.size": -1,
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({
    async eachBatch({ batch }) {
      for (const { value } of batch.messages) {
        onValue(String(value));
      }
    },
  });
  return async ({ settings }) => {
    const producer = kafka.producer({ acks: -1, ...settings });
    await producer.connect();
    return {
      send: (messages) => producer.send({ topic, messages }),
      close: () => producer.disconnect(),
    };
  };
});
