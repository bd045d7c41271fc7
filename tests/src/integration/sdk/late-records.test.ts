// Retention counts from a record's arrival, whatever its timestamp says.

import { expect, it, vi } from "vitest";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";
import { tiered } from "../tiering/fixtures.js";

const MINUTE_MS = 60_000;
const topic = "orders";
const broker = { "log.retention.check.interval.ms": "1000", "log.cleaner.backoff.ms": "1000" };

const find = async ({ admin }, spec) => (await admin.listOffsets(topic, spec))[0];
const rangeOf = async (site) => [
  (await find(site, "earliest")).offset,
  (await find(site, "latest")).offset,
];

it.each([
  ["delete", "none"],
  ["delete", "gzip"],
  ["compact,delete", "none"],
])("keeps old records for the whole retention of %s, compressed by %s", (policy, compression) =>
  World.run(
    async ({ prod, simulation }) => {
      const config = {
        "cleanup.policy": policy,
        "retention.ms": 10 * MINUTE_MS,
        "max.compaction.lag.ms": 1_000,
      };
      await prod.admin.createTopic(topic, { partitions: 1, config });
      const timestamp = prod.client.runtime.clock.nowMs() - 30 * 24 * 60 * MINUTE_MS;
      const records = ["a", "a", "b"].map((key, index) => ({
        topic,
        key,
        value: key,
        timestamp: timestamp + index,
      }));
      await clientOf(prod).producer({ compression }).send(records);
      await simulation.sleep(9 * MINUTE_MS);
      expect(await rangeOf(prod)).toEqual([0, 3]);
      expect(await find(prod, { timestamp })).toMatchObject({
        offset: policy === "delete" ? 0 : 1,
      });
      expect(await find(prod, "maxTimestamp")).toMatchObject({
        offset: 2,
        timestamp: timestamp + 2,
      });
      await simulation.sleep(2 * MINUTE_MS);
      expect(await rangeOf(prod)).toEqual([3, 3]);
    },
    { broker },
  ),
);

it.each([{}, { ...tiered, "segment.bytes": "500000" }])(
  "finds late records by time in any order, and reads them only once (%j)",
  (config) =>
    World.run(
      async ({ prod, simulation, store }) => {
        await prod.admin.createTopic(topic, { partitions: 1, config });
        const startMs = prod.client.runtime.clock.nowMs() - 30 * 24 * 60 * MINUTE_MS;
        const { random } = simulation;
        const times = Array.from({ length: 60 }, (_, at) => startMs + 10 * at + random.below(50));
        const producer = clientOf(prod).producer();
        for (const timestamp of times) {
          await producer.send({ topic, value: "x".repeat(100_000), timestamp });
        }
        await simulation.sleep(3 * MINUTE_MS);
        // A search reads the disk in events of the simulation, and blocks from the store.
        const get = vi.spyOn(store, "get");
        const work = () =>
          "remote.storage.enable" in config
            ? get.mock.calls.filter(([key]) => key.endsWith(".log")).length
            : simulation.eventCount;
        const expectFound = async (timestamp) => {
          const before = work();
          const { offset } = await find(prod, { timestamp });
          expect(offset ?? -1).toBe(times.findIndex((it) => it >= timestamp));
          return work() - before;
        };
        await expectFound(startMs + 50);
        const firstWork = await expectFound(startMs + 1_000);
        // The caches forget what they have.
        await simulation.sleep(10 * MINUTE_MS);
        const secondWork = await expectFound(startMs + 1_000);
        if ("remote.storage.enable" in config) {
          expect(secondWork).toBeLessThan(firstWork / 2);
        } else {
          // A disk has the records' times from their write on, so not even the first search reads each batch.
          expect(Math.max(firstWork, secondWork)).toBeLessThan(times.length / 2);
        }
        for (let round = 0; round < 40; round++) {
          await expectFound(startMs + random.below(600));
        }
      },
      { broker },
    ),
);
