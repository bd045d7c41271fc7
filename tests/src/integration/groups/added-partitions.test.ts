// Added partitions must not let a key's new records overtake its old ones.

import { createTestBroker } from "@millrace/testing";
import { Kafka, logLevel } from "kafkajs";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const outcomeOf = (admin, options = {}) =>
  admin.createPartitions("orders", 6, { validateOnly: true, ...options }).then(
    () => "allowed",
    ({ code, message }) => `${code}: ${message}`,
  );

async function catchUp(client) {
  const consumer = client.consumer({ group: "billing", topics: "orders" });
  await consumer.runBatches(() => undefined, { until: "end" });
  await consumer.close();
}

it("refuses while keys are unread or fresh, unless the caller accepts that", () =>
  simulated(
    async ({ client, sleep }) => {
      const admin = client.admin();
      await admin.createTopic("orders", { partitions: 3 });
      const send = (key) => client.producer().send({ topic: "orders", key, value: "v" });
      await send("a");
      expect(await outcomeOf(admin)).toBe("allowed");
      await catchUp(client);
      expect(await outcomeOf(admin)).toMatch(/^POLICY_VIOLATION.*billing.*last minute/);
      await sleep(61_000);
      await send(null);
      expect(await outcomeOf(admin)).toBe("allowed");

      await send("b");
      await sleep(61_000);
      const unread = /^POLICY_VIOLATION.*billing.*unread/;
      expect(await outcomeOf(admin, { validateOnly: false })).toMatch(unread);
      expect((await admin.describeTopic("orders")).partitions).toHaveLength(3);
      expect(await outcomeOf(admin, { validateOnly: false, allowReordering: true })).toBe(
        "allowed",
      );
    },
    { nodes: 3 },
  ));

it.each(["compact", "compact,delete"])(
  "refuses a topic with the policy %s once it has a record",
  (policy) =>
    simulated(
      async ({ client, sleep }) => {
        const admin = client.admin();
        await admin.createTopic("orders", { partitions: 3, config: { "cleanup.policy": policy } });
        expect(await outcomeOf(admin)).toBe("allowed");
        await client.producer().send({ topic: "orders", key: "a", value: "v" });
        await sleep(61_000);
        expect(await outcomeOf(admin, { validateOnly: false })).toMatch(
          /^POLICY_VIOLATION.*compacted.*allowReordering/,
        );
        expect(await outcomeOf(admin, { validateOnly: false, allowReordering: true })).toBe(
          "allowed",
        );
      },
      { nodes: 3 },
    ),
);

it("refuses Kafka's tools only a compacted topic with records", async () => {
  await using broker = await createTestBroker();
  const client = broker.client();
  const tool = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING }).admin();
  await tool.connect();
  await using _ = { [Symbol.asyncDispose]: () => tool.disconnect() };
  const grow = (topic, count) => tool.createPartitions({ topicPartitions: [{ topic, count }] });
  await broker.createTopic("orders", { partitions: 1 });
  await broker.createTopic("profiles", { partitions: 1, config: { "cleanup.policy": "compact" } });
  await grow("profiles", 2);
  await client
    .producer()
    .send(["orders", "profiles"].map((topic) => ({ topic, key: "a", value: "v" })));
  await catchUp(client);
  await grow("orders", 3);
  await expect(grow("profiles", 3)).rejects.toMatchObject({ type: "POLICY_VIOLATION" });
  expect((await client.admin().describeTopic("profiles")).partitions).toHaveLength(2);
});

it("lets a queue grow, whose jobs have no order", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("orders"));
    await queue.ready();
    await queue.add(1, { key: "a" });
    expect(await outcomeOf(client.admin())).toBe("allowed");
  }));
