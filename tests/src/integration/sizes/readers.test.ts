// What a reader gets when its records do not fit a response, a cache or its own memory.

import { withBudgets } from "@millrace/runtime";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { World } from "../backups/world.js";
import { quick } from "../tiering/fixtures.js";

const clientOf = ({ prod, simulation }) =>
  new Millrace({ runtime: simulation.node("app").runtime(), bootstrap: prod.host.urls });

const range = (length) => Array.from({ length }, (_, index) => index);

describe("an HTTP reader", () => {
  async function nextPage({ simulation }, reader, query = "") {
    const url = `http://prod-1:9092/v1/topics/events?offset=${reader.cursor}${query}`;
    const { cursor, records } = JSON.parse(
      String((await simulation.node("web").request(url)).body),
    );
    reader.cursor = cursor;
    reader.partitions.push(...records.map(({ partition }) => partition));
  }

  it("gets a record that did not fit in its next page, whatever other readers do", () =>
    World.run(async (world) => {
      await world.prod.admin.createTopic("events", { partitions: 2 });
      await world.prod.write("events", ["x".repeat(300_000)], 1);
      const readers = range(2).map(() => ({ cursor: "earliest", partitions: [] }));
      for (const _ of range(2)) {
        await world.prod.write("events", ["small"]);
        for (const reader of readers) {
          await nextPage(world, reader);
        }
      }
      expect(readers.map(({ partitions }) => partitions.join())).toEqual(["0,1", "0,1"]);
    }));

  it("gets the partitions of all leaders in turn, if each one fills its limit", () =>
    World.run(
      async (world) => {
        await world.prod.admin.createTopic("events", { partitions: 6 });
        for (const partition of range(6)) {
          await world.prod.write("events", [..."abcdefgh"], partition);
        }
        const reader = { cursor: "earliest", partitions: [] };
        for (const _ of range(12)) {
          await nextPage(world, reader, "&limit=1");
        }
        expect(reader.partitions).toEqual([...range(6), ...range(6)]);
      },
      { nodes: 3 },
    ));
});

describe("a run in the order by key", () => {
  async function start(world, records, options, handler) {
    const client = clientOf(world);
    await client.admin().createTopic("work", { partitions: 1 });
    await client.producer().send(records.map((record) => ({ topic: "work", ...record })));
    const consumer = client.consumer({ group: "g", topics: "work", from: "earliest", ...options });
    const retry = { attempts: 100, backoffMs: 1_000 };
    void consumer.run(handler, { concurrency: 16, orderBy: "key", retry });
    await world.simulation.sleep(10_000);
    return consumer.health().advice;
  }
  const large = new Uint8Array(600_000);

  it.each([
    [undefined, 16, undefined],
    [2_000_000, 4, expect.stringMatching(/work-0 .*Raise maxPrefetchBytes/)],
  ])("with maxPrefetchBytes %s starts %i large records", (maxPrefetchBytes, count, advice) =>
    World.run(async (world) => {
      const records = range(20).map((index) => ({ key: `${index}`, value: large }));
      let started = 0;
      const handler = () => {
        started++;
        return world.simulation.sleep(60_000);
      };
      expect(await start(world, records, { maxPrefetchBytes }, handler)).toEqual(advice);
      expect(started).toBe(count);
    }),
  );

  it.each([
    ["large", 40, large, undefined, undefined],
    ["large", 40, large, 2_000_000, /behind failing keys/],
    ["small", 3_999, "x", undefined, undefined],
    ["small", 4_000, "x", undefined, /4000 unfinished records/],
  ])("passes %s records (%i) of a failing key, or says why not", (_, count, value, limit, why) =>
    World.run(async (world) => {
      const records = [...range(count).map(() => "down"), "sound"].map((key) => ({ key, value }));
      let isHandled = false;
      const advice = await start(world, records, { maxPrefetchBytes: limit }, (record) => {
        if (record.keyText() === "down") {
          throw new Error("the receiver is down");
        }
        isHandled = true;
      });
      expect([isHandled, advice]).toEqual(
        why === undefined ? [true, undefined] : [false, expect.stringMatching(why)],
      );
    }),
  );
});

describe("tiered partitions that outnumber the cached blocks", () => {
  const PARTITIONS = 12;
  const RECORDS = 8 * PARTITIONS;
  const value = new Uint8Array(64_000);
  const limits = {
    "tier.cache.bytes": 1_100_000,
    "backup.block.bytes": 250_000,
    "queue.ahead.bytes": 1,
  };
  const small = { topics: "events", from: "earliest", maxPrefetchBytes: 100_000 };

  const withHistory = (body) =>
    withBudgets(
      ({ defaultLimit, name }) => limits[name] ?? defaultLimit,
      () =>
        World.run(
          async (world) => {
            const client = clientOf(world);
            const config = {
              "remote.storage.enable": "true",
              "local.retention.bytes": "1",
              "segment.bytes": "520000",
            };
            await client.admin().createTopic("events", { partitions: PARTITIONS, config });
            const producer = client.producer();
            for (const index of range(RECORDS + PARTITIONS)) {
              await producer.send({ topic: "events", partition: index % PARTITIONS, value });
            }
            await client.admin().backups.create();
            await world.prod.until(async () => {
              const { partitions } = await client.admin().describeTopic("events");
              return partitions.every(({ sizeBytes }) => sizeBytes < 100_000);
            });
            await body(world, client);
          },
          quick({ broker: { "remote.storage.chunk.bytes": "1000000" } }),
        ),
    );

  it.each([
    ["consumer", small],
    ["queue", { topics: "events", from: "earliest", group: "g", mode: "queue" }],
  ])("are downloaded about once for a slow %s", (_, options) =>
    withHistory(async (world, client) => {
      let count = 0;
      void client.consumer(options).run(() => world.simulation.sleep(700).then(() => count++));
      await world.prod.until(() => count === RECORDS + PARTITIONS);
      const [, downloaded] = /^millrace_tiered_read_bytes_total\S* (\S+)/m.exec(
        await world.metrics(),
      );
      const ratio = Number(downloaded) / (RECORDS * value.length);
      expect(ratio).toBeGreaterThan(0.99);
      expect(ratio).toBeLessThan(1.5);
    }),
  );

  it("are served at full speed beside a reader that has filled the cache and stopped", () =>
    withHistory(async ({ simulation }, client) => {
      void client.consumer(small).run(() => simulation.sleep(100_000));
      await simulation.sleep(5_000);
      const startMs = simulation.nowMs;
      const partitions = [9, 10, 11].map((partition) => ({ topic: "events", partition }));
      let count = 0;
      for await (const _ of client
        .consumer({ partitions, from: "earliest" })
        .records({ until: "end" })) {
        count++;
      }
      expect(count).toBe(27);
      expect(simulation.nowMs - startMs).toBeLessThan(2_000);
    }));
});
