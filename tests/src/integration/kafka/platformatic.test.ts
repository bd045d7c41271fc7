// @platformatic/kafka reads committed records by default. The filter of its version 1 misses some cases.

import { createTestBroker } from "@millrace/testing";
import * as version2 from "@platformatic/kafka";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import * as version1 from "platformatic-kafka-1";
import { expect, it } from "vitest";

it.each([
  [1, 1_000_000],
  [1, 1],
  [2, 1_000_000],
  [2, 1],
])("version %i gets no aborted record in responses of %i bytes", async (version, maxBytes) => {
  const { Consumer, stringDeserializers } = version === 1 ? version1 : version2;
  await using broker = await createTestBroker({ topics: ["orders"] });
  const producer = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING }).producer({
    transactionalId: "shop",
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  for (const value of ["first", "aborted", "second", "aborted", "aborted", "last"]) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value }] });
    await (value === "aborted" ? transaction.abort() : transaction.commit());
  }
  await producer.disconnect();

  const consumer = new Consumer({
    clientId: "reader",
    groupId: "billing",
    bootstrapBrokers: [broker.kafka],
    deserializers: stringDeserializers,
  });
  const stream = await consumer.consume({ topics: ["orders"], mode: "earliest", maxBytes });
  const values: string[] = [];
  await new Promise<void>((resolve, reject) => {
    stream.on("error", reject).on("data", ({ value }) => {
      values.push(value);
      if (value === "last") {
        resolve();
      }
    });
  });
  await stream.close();
  await consumer.close();
  expect(values).toEqual(["first", "second", "last"]);
});
