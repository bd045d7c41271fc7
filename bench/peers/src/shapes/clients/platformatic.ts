// Platformatic's client, whose consumer is a stream. By default it would commit after each fetch.

import { Consumer, Producer, stringDeserializers, stringSerializers } from "@platformatic/kafka";
import { createKafkaTopic } from "../../kafka-topic.js";
import { serveShapes } from "../load.js";

await serveShapes(async (task, onValue) => {
  const { address, topic } = task;
  await createKafkaTopic(task, task.partitions);
  const common = {
    clientId: topic,
    bootstrapBrokers: [address],
    retries: 30,
    connectTimeout: 30_000,
  };
  const consumer = new Consumer({ ...common, groupId: topic, deserializers: stringDeserializers });
  const stream = await consumer.consume({
    topics: [topic],
    mode: "earliest",
    autocommit: 5_000,
    maxWaitTime: 500,
  });
  stream.on("data", ({ value }) => onValue(value));
  return async () => {
    const producer = new Producer({
      ...common,
      acks: -1,
      maxInflights: 200,
      serializers: stringSerializers,
    });
    return {
      send: (messages) =>
        producer.send({ messages: messages.map(({ key, value }) => ({ topic, key, value })) }),
      close: () => producer.close(),
    };
  };
});
