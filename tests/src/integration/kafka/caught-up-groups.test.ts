// What Kafka's tools and an operator see of transactions that have ended.

import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import { Kafka, logLevel } from "kafkajs";
import { expect, it } from "vitest";

const pollOptions = { timeout: 30_000 };
const kafkaOf = ({ url }) =>
  new Kafka({ brokers: [new URL(url).host], logLevel: logLevel.NOTHING });

const readers = {
  run: (consumer, handle) => consumer.run(handle),
  "transactional run": (consumer, handle) => consumer.run(handle, { transactional: true }),
  "concurrent run": (consumer, handle) => consumer.run(handle, { concurrency: 4 }),
  async batches(consumer, handle) {
    for await (const batch of consumer.batches()) {
      await handle(batch);
    }
  },
  async loop(consumer, handle) {
    for await (const record of consumer) {
      await handle(record);
    }
  },
};

it.each(Object.keys(readers))(
  "a group's %s commits the end behind markers and aborted records",
  async (reader) => {
    await using broker = await createTestBroker({ topics: ["payments"] });
    const client = broker.client();
    const kafka = kafkaOf(broker);
    const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: "till" })];
    const committed = async () =>
      (await admin.fetchOffsets({ groupId: "billing", topics: ["payments"] }))[0].partitions[0]
        .offset;
    const consumer = client.consumer({
      group: "billing",
      topics: "payments",
      from: "earliest",
      commitIntervalMs: 10,
    });
    try {
      await client.transaction((tx) => tx.send({ topic: "payments", value: "paid" }));
      let finish: (() => void) | undefined;
      readers[reader](
        consumer,
        () =>
          new Promise((resolve) => {
            finish = resolve;
          }),
      ).catch(() => {});
      await expect.poll(() => finish, pollOptions).toBeDefined();
      await producer.connect();
      const transaction = await producer.transaction();
      await transaction.send({ topic: "payments", messages: [{ value: "a" }, { value: "b" }] });
      await transaction.abort();
      // The markers do not count while the record before them is unfinished.
      expect(Number(await committed())).toBeLessThan(1);
      finish();
      await expect.poll(committed, pollOptions).toBe("5");
      expect(await admin.fetchTopicOffsets("payments")).toMatchObject([{ high: "5" }]);
      expect(await client.admin().groupLag("billing")).toMatchObject([
        { committedOffset: 5, endOffset: 5, lag: 0 },
      ]);
      expect(await client.admin().planGroupMove("billing", "latest")).toMatchObject([
        { newOffset: 5 },
      ]);
    } finally {
      await Promise.all([admin.disconnect(), producer.disconnect()]);
    }
  },
);

it("logs and counts a transaction that times out", async () => {
  const warnings: object[] = [];
  const logger = { ...silentLogger, warn: (fields) => warnings.push(fields), child: () => logger };
  await using broker = await createTestBroker({ topics: ["payments"], logger });
  const producer = kafkaOf(broker).producer({ transactionalId: "till", transactionTimeout: 100 });
  const metrics = async () => (await fetch(`${broker.url.replace("ws", "http")}/metrics`)).text();
  expect(await metrics()).toMatch(/^millrace_transactions_timed_out_total 0$/m);
  try {
    await producer.connect();
    const transaction = await producer.transaction();
    // On a busy machine the timeout passes before the record is stored.
    await transaction.send({ topic: "payments", messages: [{ value: "a" }] }).catch(() => {});
    await expect.poll(metrics, pollOptions).toMatch(/^millrace_transactions_timed_out_total 1$/m);
    expect(warnings).toContainEqual(
      expect.objectContaining({ transactionalId: "till", timeoutMs: 100 }),
    );
  } finally {
    await producer.disconnect();
  }
});
