// The metadata says which topics make up a queue, and which of them it has created.

import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { simulated } from "../sdk/sdk-world.js";

it("deletes only the topics that the queue has created, however much another looks like one", async () => {
  await using broker = await createTestBroker();
  const client = broker.client();
  const admin = client.admin();
  await admin.createTopic("exam-dead", {
    config: { "cleanup.policy": "delete", "max.message.bytes": 2_000_000 },
  });
  await client.queue(defineQueue("exam", { result: json() })).ready();
  await broker.restart();
  await millrace(["queues", "delete", "exam", "--yes", "--bootstrap", broker.url]);
  const names = (await admin.listTopics()).map(({ name }) => name);
  expect(names.filter((name) => name.startsWith("exam"))).toEqual(["exam-dead"]);
});

it("covers its topic after a recreation, before any worker has come", () =>
  simulated(async ({ client, connect, world: { prod } }) => {
    const queue = client.queue(defineQueue("exam"));
    await queue.ready();
    await prod.admin.deleteTopic("exam");
    await prod.admin.createTopic("exam", { partitions: 2 });
    await connect().producer().send({ topic: "exam", partition: 1, value: "1" });
    expect([(await queue.counts()).waiting, await queue.clear()]).toEqual([1, 1]);
  }));

it("covers a restored copy only once a worker subscribes to it", () =>
  simulated(async ({ client, world: { prod } }) => {
    await client.queue(defineQueue("exam")).add(1);
    await prod.admin.backups.create();
    await prod.admin.restoreTopic("exam", { as: "exam-old" });
    const topics = async () => (await prod.admin.describeQueue("exam")).map(({ topic }) => topic);
    expect(await topics()).toEqual(["exam"]);
    await client.consumer({ group: "exam", topics: "exam-old", mode: "queue" }).ready();
    expect(await topics()).toEqual(["exam", "exam-old"]);
  }));
