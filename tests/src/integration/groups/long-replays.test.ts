// Replays of more letters than one page has, and through the failure of the broker that owns them.

import { listLetters, settleLetters } from "@millrace/client-consumer";
import { expect, it } from "vitest";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";

async function withLetters({ prod }, count, { replicationFactor = 1, origins = ["orders"] } = {}) {
  await prod.admin.createTopics(
    [...origins, "orders-dead"].map((name) => ({ name, partitions: 1, replicationFactor })),
  );
  await using client = clientOf(prod);
  const letterOf = (offset) => ({
    topic: "orders-dead",
    value: String(offset),
    headers: unfiltered(
      Object.entries({
        topic: origins[offset % origins.length],
        partition: "0",
        offset: String(offset),
        message: offset % 2 === 0 ? "timeout" : "no such user",
      }).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value })),
    ),
  });
  for (let from = 0; from < count; from += 1_000) {
    await client.producer().send(Array.from({ length: 1_000 }, (_, at) => letterOf(from + at)));
  }
  return { client: prod.client, topic: "orders-dead" };
}

it(
  "refuses 50,000 letters with alternating causes in its dry run",
  () =>
    World.run(async (world) => {
      const source = await withLetters(world, 50_000);
      const plan = (filter) =>
        settleLetters(source, { action: "replay", filter, isForAll: true, isDryRun: true });
      await expect(plan({ cause: "timeout" })).rejects.toMatchObject({
        code: "OFFSET_METADATA_TOO_LARGE",
      });
      expect((await plan({})).count).toBe(50_000);
    }),
  120_000,
);

it(
  "replays 30,000 letters whose topics alternate",
  () =>
    World.run(async (world) => {
      const source = await withLetters(world, 30_000, { origins: ["orders", "refunds"] });
      const replay = (isDryRun) =>
        settleLetters(source, { action: "replay", isForAll: true, isDryRun });
      expect((await replay(true)).count).toBe(30_000);
      expect((await replay(false)).count).toBe(30_000);
    }),
  120_000,
);

it.each([1, 8, 30])(
  "goes on when the owner fails after %i ms, and sends each record once",
  (afterMs) =>
    World.run(
      async (world) => {
        const { prod, simulation } = world;
        const source = await withLetters(world, 3_000, { replicationFactor: 3 });
        const [{ leaderId }] = (await prod.client.metadata.topic("orders-dead")).partitions;
        const replays = Promise.all(
          [1, 2].map(() => settleLetters(source, { action: "replay", isForAll: true })),
        );
        await simulation.sleep(afterMs);
        prod.host.hosts[leaderId].crash({ powerLoss: true }, 60_000);
        const results = await replays;
        const values = (await prod.records("orders")).map(({ value }) => value);
        expect([values.length, new Set(values).size]).toEqual([3_000, 3_000]);
        expect((await listLetters(source)).letters).toEqual([]);
        const sum = results[0].count + results[1].count;
        expect(sum).toBeGreaterThanOrEqual(3_000);
        expect(sum === 3_000 || results.some(({ isUpperBound }) => isUpperBound)).toBe(true);
      },
      { nodes: 3 },
    ),
);
