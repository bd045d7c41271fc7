// Readers of records that are only in the object store.

import { Consumer, type Gap, QueueConsumer } from "@millrace/client-consumer";
import { Producer } from "@millrace/client-producer";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { valuesOf, World } from "../backups/world.js";
import {
  consume,
  evicted,
  neededObjects,
  quick,
  readValues,
  stateOf,
  TOPIC,
  tiered,
  values,
  withHistory,
} from "./fixtures.js";
import { smallChunks, withLostObject } from "./lost-objects.js";

describe("tiered records", () => {
  it("are read by a consumer, a queue, the HTTP API and a mirror, without a backup round", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await withHistory(world);
      expect(world.keys(/^snapshots/)).toHaveLength(1);
      expect(await consume(world, 60)).toEqual(values(60));

      // Each restart empties the cache.
      prod.host.hosts[0]?.crash({}, 10);
      const queue = new QueueConsumer({
        client: prod.client,
        topics: TOPIC,
        group: "workers",
        mode: "queue",
        from: "earliest",
      });
      const queued: string[] = [];
      for await (const record of queue) {
        await record.accept();
        if (queued.push(record.text() ?? "") === 60) {
          break;
        }
      }
      await queue.close();
      expect(queued).toEqual(values(60));

      prod.host.hosts[0]?.crash({}, 10);
      await stateOf(world);
      const url = `http://prod-1:9092/v1/topics/${TOPIC}?offset=-1`;
      const { body } = await simulation.node("browser").request(url);
      expect(String(body)).toContain(values(1)[0]);

      prod.host.hosts[0]?.crash({}, 10);
      const copy = await Site.start(simulation, "copy");
      await copy.admin.mirrors.create(TOPIC, { from: prod.address });
      await copy.caughtUp();
      expect(valuesOf(await copy.read(TOPIC))).toEqual(values(60));
    }, quick()));

  it("are ranked by a prioritized queue, which starts them before a less urgent job", () =>
    World.run(async (world) => {
      const { admin, client, host } = world.prod;
      await withHistory(world);
      await admin.queues.setPrioritized("workers", true);
      host.hosts[0]?.crash({}, 10);
      await new Producer({ client }).send(
        ["2", "1"].map((value) => ({
          topic: TOPIC,
          value,
          headers: [{ key: "__job.priority", value }],
        })),
      );
      await using queue = new QueueConsumer({
        client,
        topics: TOPIC,
        group: "workers",
        mode: "queue",
      });
      const queued: string[] = [];
      for await (const record of queue) {
        await record.accept();
        if (queued.push(record.text() ?? "") === 62) {
          break;
        }
      }
      expect(queued).toEqual([...values(60), "1", "2"]);
    }, quick()));

  it("are removed from a queue that is cleared, and stay removed after a restart", () =>
    World.run(async (world) => {
      const { admin, client, host } = world.prod;
      await withHistory(world);
      const open = () =>
        new QueueConsumer({
          client,
          topics: TOPIC,
          group: "workers",
          mode: "queue",
          from: "earliest",
        });
      const nextJob = async () => {
        await using queue = open();
        for await (const record of queue) {
          await record.accept();
          return record.text();
        }
      };
      expect(await nextJob()).toBe(values(1)[0]);

      host.hosts[0]?.crash({}, 10);
      await stateOf(world);
      expect(await admin.queues.clear("workers")).toBe(59);

      host.hosts[0]?.crash({}, 10);
      await new Producer({ client }).send({ topic: TOPIC, value: "after the clearing" });
      expect(await nextJob()).toBe("after the clearing");
    }, quick()));

  it("are found by time, also if timestamps are out of order or deleted", () =>
    World.run(async (world) => {
      const { admin, client } = world.prod;
      await admin.createTopic(TOPIC, {
        partitions: 1,
        config: { ...tiered, "retention.ms": "-1" },
      });
      const producer = new Producer({ client });
      const timestamps = values(60).map((_, at) =>
        at === 5 ? 9000 : at === 20 ? 8000 : 1000 + 10 * at,
      );
      for (const [at, value] of values(60).entries()) {
        await producer.send({ topic: TOPIC, value, timestamp: timestamps[at] });
      }
      await evicted(world);
      const offsetAt = async (at: Parameters<typeof admin.listOffsets>[1]) =>
        (await admin.listOffsets(TOPIC, at))[0]?.offset;
      for (const start of [0, 6, 21]) {
        await admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: start }]);
        expect(await offsetAt("earliest")).toBe(start);
        for (const timestamp of [0, 1035, 1300, 1590]) {
          const expected = timestamps.findIndex((it, at) => at >= start && it >= timestamp);
          expect(await offsetAt({ timestamp })).toBe(expected);
        }
        const largest = Math.max(...timestamps.slice(start));
        expect(await offsetAt("maxTimestamp")).toBe(timestamps.indexOf(largest));
      }
    }, quick()));

  it.each([{ delayMaxMs: 60_000 }, { outage: "UNAVAILABLE" }])(
    "do not delay a live partition of the same consumer (%o)",
    (faults) =>
      World.run(async (world) => {
        const { prod, simulation, store } = world;
        await withHistory(world);
        await prod.admin.createTopic("live", { partitions: 1 });
        store.faults = faults;
        const consumer = new Consumer({
          client: prod.client,
          topics: [TOPIC, "live"],
          from: "earliest",
        });
        const delays: number[] = [];
        const writing = (async () => {
          for (let count = 0; count < 10; count++) {
            await simulation.sleep(700);
            await prod.write("live", [String(simulation.nowMs)]);
          }
        })();
        for await (const record of consumer) {
          if (
            record.topic === "live" &&
            delays.push(simulation.nowMs - Number(record.text())) === 10
          ) {
            break;
          }
        }
        await writing;
        expect(Math.max(...delays)).toBeLessThan(100);
      }, quick()),
  );

  it("keep a consumer's place while the store is away for ten minutes, and producers see no error", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world);
      store.faults = { outage: "UNAVAILABLE" };
      const consumed = consume(world, 80);
      for (const value of values(20, 60)) {
        await prod.write(TOPIC, [value]);
        await simulation.sleep(30_000);
      }
      expect(world.stalls).toContain("reading tiered records");
      expect(world.stalls).toContain("the upload of tiered records");
      expect(await world.metrics()).toMatch(
        /tiered_read_failures_total{cause="unavailable"} [1-9]/,
      );
      store.faults = {};
      expect(await consumed).toEqual(values(80));
      await evicted(world);
    }, quick()));

  it("that a hanging store withholds are named in the broker's health", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world);
      const get = store.get.bind(store);
      store.get = (key, range) => simulation.sleep(60_000).then(() => get(key, range));
      const consumed = consume(world, 60);
      await simulation.sleep(20_000);
      expect(world.stalls).toContain("hangs");
      store.get = get;
      expect(await consumed).toEqual(values(60));
      await prod.until(() => world.stalls === "");
    }, quick()));

  it("that a hanging store withholds are a problem of the mirror that waits for them", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world);
      const get = store.get.bind(store);
      store.get = (key, range) => simulation.sleep(200_000).then(() => get(key, range));
      const copy = await Site.start(simulation, "copy");
      await copy.admin.mirrors.create(TOPIC, { from: prod.address });
      const { problems } = await copy.mirror((mirror) => mirror.problems.length > 0);
      expect(problems).toMatchObject([{ cause: "stalled", subject: "orders-0" }]);
      store.get = get;
      await simulation.sleep(200_000);
      await copy.caughtUp();
      expect(valuesOf(await copy.read(TOPIC))).toEqual(values(60));
    }, quick()));

  it.each(["chunk", "page", "manifest"] as const)(
    "behind a lost %s reach a consumer that skips corrupt records",
    (kind) =>
      World.run(async (world) => {
        const lost = await withLostObject(world, kind);
        await using consumer = new Consumer({
          client: world.prod.client,
          topics: TOPIC,
          from: "earliest",
          onCorrupt: "skip",
        });
        const gaps: Gap[] = [];
        consumer.on("gap", (gap) => gaps.push(gap));
        const offsets: number[] = [];
        for await (const { offset } of consumer) {
          offsets.push(offset);
          if (offset === lost.count - 1) {
            break;
          }
        }
        const toOffset = lost.endOffset ?? offsets[0];
        expect(gaps).toMatchObject([{ reason: "corrupt", fromOffset: lost.offset, toOffset }]);
        const all = Array.from({ length: lost.count }, (_, at) => at);
        expect(offsets).toEqual(all.filter((at) => at < lost.offset || at >= toOffset));
      }, smallChunks),
  );

  it.each(["damaged", "missing"])("in a %s chunk are reported and never served", (kind) =>
    World.run(async (world) => {
      const { prod, store } = world;
      await withHistory(world);
      const saved = new Map(store.objects);
      for (const key of await world.keysOf(TOPIC, "log")) {
        // The first bytes are a batch's offset, which its own CRC does not cover.
        store.objects.set(key, Uint8Array.from(saved.get(key) ?? []).fill(1, 0, 1));
        if (kind === "missing") {
          store.objects.delete(key);
        }
      }
      await expect(consume(world, 1)).rejects.toMatchObject({ code: "PARTITION_QUARANTINED" });
      expect(world.stalls).toContain(kind);
      await expect(prod.admin.backups.create({ full: true })).rejects.toThrow(`is ${kind}`);
      expect(await world.metrics()).toMatch(/tiered_read_failures_total{cause="damaged"} [1-9]/);
      saved.forEach((bytes, key) => void store.objects.set(key, bytes));
      expect(await readValues(world)).toEqual(values(60));
      await prod.until(() => world.stalls === "");
      await prod.admin.backups.create();
    }, quick()),
  );

  it("are read across the pages of a manifest, by more readers than the cache has room for", () =>
    World.run(
      async (world) => {
        const { prod } = world;
        await prod.admin.createTopic(TOPIC, { partitions: 1, config: tiered });
        await prod.write(TOPIC, values(1200));
        await evicted(world);
        await prod.admin.backups.create();
        expect(await neededObjects(world)).toBeGreaterThan(512);
        const first = async (offset: number) => {
          const consumer = new Consumer({ client: prod.client, topics: TOPIC, from: { offset } });
          for await (const record of consumer) {
            return record.text();
          }
          return undefined;
        };
        const offsets = Array.from({ length: 300 }, (_, at) => 4 * at);
        expect(await Promise.all(offsets.map(first))).toEqual(
          offsets.flatMap((at) => values(1, at)),
        );
        await prod.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 101 }]);
        await prod.admin.backups.create();
        expect(await readValues(world)).toEqual(values(1099, 101));
      },
      quick({ broker: { "remote.storage.chunk.bytes": "1024" } }),
    ));
});
