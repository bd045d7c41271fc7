// Retention counts from a record's arrival, whatever its timestamp says.

import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";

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
