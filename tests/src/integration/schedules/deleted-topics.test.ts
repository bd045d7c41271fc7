// A deleted topic takes its delayed records and schedules along.

import { loadMirrors } from "@millrace/broker";
import { ENVELOPE_KEY_BYTES, SCHEDULED_TOPIC } from "@millrace/protocol";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";
import { HOUR_MS } from "./helpers.js";

await loadMirrors();

const topic = "orders";
const RETENTION_MS = 60_000;
const broker = { "remote.storage.backup.retention.ms": String(RETENTION_MS) };

/** Counts the envelopes without a tombstone. Each is in every replica's memory, and outlasts compaction. */
async function heldBy(site) {
  const consumer = clientOf(site).consumer({ topics: SCHEDULED_TOPIC, from: "earliest" });
  let count = 0;
  for await (const { key, value } of consumer.records({ until: "end" })) {
    if (key.length === ENVELOPE_KEY_BYTES) {
      count += value === null ? -1 : 1;
    }
  }
  await consumer.close();
  return count;
}

it.each([1, 3])("leave the delay log of %i brokers, and return with a restore", (nodes) =>
  World.run(
    async ({ prod, simulation }) => {
      await prod.admin.createTopics([{ name: topic }, { name: "other" }]);
      const producer = clientOf(prod).producer();
      await producer.send({ topic: "other", value: "stays", delayMs: HOUR_MS });
      await producer.send({ topic, value: "plain", delayMs: HOUR_MS });
      await producer.send({ topic, value: "named", recordId: "named", delayMs: HOUR_MS });
      await producer.send({ topic, value: "receipt", recordId: "receipt", delayMs: 1 });
      await prod.admin.schedules.upsert({ id: "tick", topic, everyMs: HOUR_MS, value: "tick" });
      await simulation.sleep(5_000);
      expect(await heldBy(prod)).toBe(5);
      await simulation.sleep(RETENTION_MS);
      await prod.admin.backups.create();
      await producer.send({ topic, value: "after the backup", delayMs: HOUR_MS });

      await prod.admin.deleteTopic(topic);
      await simulation.sleep(5_000);
      expect(await heldBy(prod)).toBe(2);

      await prod.admin.restoreTopic(topic);
      await simulation.sleep(5_000);
      expect(await heldBy(prod)).toBe(6);
      expect((await prod.admin.scheduled.list({ topic })).records).toHaveLength(3);
      expect(await prod.admin.schedules.list()).toMatchObject([{ id: "tick", topic }]);

      await prod.admin.deleteTopic(topic);
      await simulation.sleep(RETENTION_MS + 70_000);
      expect(await heldBy(prod)).toBe(1);
    },
    { nodes, broker },
  ),
);

it("stay in a mirror's copy", () =>
  World.run(
    async ({ prod, simulation }) => {
      const us = await Site.start(simulation, "us");
      await prod.admin.createTopics([{ name: topic, partitions: 1 }, { name: "other" }]);
      await clientOf(prod).producer().send({ topic, value: "later", delayMs: HOUR_MS });
      await us.admin.mirrors.create("*", { from: prod.address });
      await simulation.sleep(15_000);
      await prod.admin.deleteTopic(topic);
      await simulation.sleep(RETENTION_MS + 70_000);
      expect((await us.admin.scheduled.list({ topic })).records).toHaveLength(1);
      expect(await heldBy(prod)).toBe(0);
    },
    { broker },
  ));
