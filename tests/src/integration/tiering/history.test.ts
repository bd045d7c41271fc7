// The history of a tiered topic survives whatever changes its copy, and leaves only by retention.

import { Producer } from "@millrace/client-producer";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { valuesOf, World } from "../backups/world.js";
import {
  alter,
  consume,
  evicted,
  expireBackups,
  neededObjects,
  quick,
  readValues,
  shortLived,
  stateOf,
  TOPIC,
  tiered,
  values,
  withHistory,
} from "./fixtures.js";

const restored = async (world: World, options = {}): Promise<string[]> =>
  valuesOf(await (await world.restore(options)).site.read(TOPIC));

describe("the keys", () => {
  it.each([
    { "cleanup.policy": "compact" },
    { "cleanup.policy": "compact,delete" },
    { "retention.ms": "1000", "local.retention.ms": "1001" },
    { "local.retention.ms": "-1" },
    { "retention.bytes": "0" },
    { "retention.bytes": "5000", "local.retention.bytes": "-1" },
    { "local.retention.bytes": "-3" },
  ])("refuse %o", (config) =>
    World.run(async (world) => {
      const { admin } = world.prod;
      const refused = { code: "INVALID_CONFIG" };
      await expect(
        admin.createTopic(TOPIC, { config: { ...tiered, ...config } }),
      ).rejects.toMatchObject(refused);
      await admin.createTopic(TOPIC, { config: tiered });
      await expect(alter(world, config)).rejects.toMatchObject(refused);
    }),
  );

  it("refuse tiering without a store", () =>
    World.run(
      async ({ prod }) => {
        await expect(prod.admin.createTopic(TOPIC, { config: tiered })).rejects.toThrow(
          "remote.storage.url",
        );
      },
      { broker: { "remote.storage.url": "" } },
    ));

  it("tier an existing topic, and end its tiering only with Kafka's confirmation", () =>
    World.run(
      async (world) => {
        const { admin } = world.prod;
        await admin.createTopic(TOPIC, { partitions: 1, config: { "segment.bytes": "2000" } });
        await world.prod.write(TOPIC, values(60));
        await admin.backups.create();
        await alter(world, tiered);
        await evicted(world);
        expect(await readValues(world)).toEqual(values(60));

        const off = { "remote.storage.enable": "false" };
        await expect(alter(world, off)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
        await alter(world, { ...off, "remote.log.delete.on.disable": "true" });
        const { logStartOffset } = await stateOf(world);
        expect(logStartOffset).toBeGreaterThan(50);
        await world.prod.write(TOPIC, values(20, 60));
        await expireBackups(world);
        const left = values(80).slice(logStartOffset);
        expect(await restored(world)).toEqual(left);
        await alter(world, tiered);
        await evicted(world);
        expect(await readValues(world)).toEqual(left);
      },
      quick({ broker: shortLived }),
    ));
});

describe("the history", () => {
  it("survives merges, a full backup and garbage collection, and is restored after the topic's deletion", () =>
    World.run(
      async (world) => {
        const { admin } = world.prod;
        await withHistory(world);
        await alter(world, { "local.retention.bytes": "10000" });
        for (const value of values(30, 60)) {
          await world.prod.write(TOPIC, [value]);
          await admin.backups.create();
        }
        await admin.backups.create({ full: true });
        await expireBackups(world);
        expect(world.keys(/^logs/)).toHaveLength(await neededObjects(world));
        expect(await readValues(world)).toEqual(values(90));
        await admin.deleteTopic(TOPIC);
        expect(await restored(world, { topic: TOPIC })).toEqual(values(90));
        await expireBackups(world);
        expect(world.keys(/^logs/)).toEqual([]);
      },
      quick({ broker: shortLived }),
    ));

  it("is not abandoned for an empty store, and goes on when the store is back", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world);
      const saved = new Map(store.objects);
      store.objects.clear();
      await prod.write(TOPIC, values(20, 60));
      const consumed = consume(world, 80);
      await expect(prod.admin.backups.create()).rejects.toThrow("lacks the tiered records");
      await simulation.sleep(60_000);
      expect(store.objects.size).toBe(0);
      expect((await stateOf(world)).sizeBytes).toBeGreaterThan(10_000);
      // The marker stays lost.
      saved.forEach(
        (bytes, key) => void (key.startsWith("clusters/") || store.objects.set(key, bytes)),
      );
      await prod.admin.backups.create();
      expect(await consumed).toEqual(values(80));
      expect(await restored(world)).toEqual(values(80));
    }, quick()));

  it("is not overwritten by a broker that returns from an older copy of its disk", () =>
    World.run(
      async (world) => {
        const { prod } = world;
        await withHistory(world);
        const disk = prod.machines[0]?.disk;
        const old = disk?.snapshot();
        await prod.write(TOPIC, values(20, 60));
        await prod.admin.backups.create();
        prod.host.hosts[0]?.crash({ powerLoss: true }, 100, () => old && disk?.restore(old));
        await expect(prod.admin.backups.create()).rejects.toThrow("newer backups");
        expect(await readValues(world)).toEqual(values(60));
        expect(await restored(world)).toEqual(values(80));
      },
      quick({ broker: shortLived }),
    ));

  it("is not started over because of a damaged manifest", () =>
    World.run(async (world) => {
      const { prod, store } = world;
      await withHistory(world);
      await prod.admin.backups.create();
      const saved = new Map(store.objects);
      // Without this chunk the manifest cannot be rebuilt.
      const [chunk] = await world.keysOf(TOPIC, "log");
      for (const key of [chunk, ...(await world.keysOf(TOPIC, "manifest"))]) {
        store.objects.delete(key);
      }
      await expect(prod.admin.backups.create({ full: true })).rejects.toThrow("is missing");
      saved.forEach((bytes, key) => void store.objects.set(key, bytes));
      expect(await readValues(world)).toEqual(values(60));
    }, quick()));

  it("loses only the lost records in a mirror's reversal, also if they were evicted", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await withHistory(world);
      const copy = await Site.start(simulation, "copy");
      await copy.admin.mirrors.create(TOPIC, { from: prod.address });
      await copy.caughtUp();
      await copy.admin.mirrors.promote(TOPIC, { now: true });
      await prod.write(TOPIC, values(30, 1000));
      await evicted(world);
      await copy.write(TOPIC, values(40, 60));
      await prod.admin.mirrors.reverse(TOPIC, { from: copy.address });
      await prod.caughtUp();
      await evicted(world);
      expect(await readValues(world)).toEqual(values(100));
      const lost = (await prod.admin.listTopics()).find(({ name }) => name.includes(".lost-"));
      expect(valuesOf(await prod.read(lost?.name ?? ""))).toEqual(values(30, 1000));
    }, quick()));

  it.each(["trimmed", "re-created"])(
    "starts over in a reversal if the promoted topic was %s",
    (change) =>
      World.run(async (world) => {
        const { prod, simulation } = world;
        await withHistory(world);
        await prod.admin.createTopic("other");
        const copy = await Site.start(simulation, "copy");
        await copy.admin.mirrors.create("*", { from: prod.address });
        await copy.admin.mirrors.promote("*");
        if (change === "re-created") {
          await copy.admin.deleteTopic(TOPIC);
          await copy.admin.createTopic(TOPIC, { partitions: 1 });
        }
        await copy.write(TOPIC, values(40, 60));
        if (change === "trimmed") {
          await copy.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 70 }]);
        }
        const { topics } = await prod.admin.mirrors.reverse("*", { from: copy.address });
        await prod.admin.mirrors.promote("*");
        await prod.admin.backups.create();
        expect(await prod.read(TOPIC)).toEqual(await copy.read(TOPIC));
        expect(await world.damage()).toEqual([]);
        const { lostTopic } = topics.find(({ name }) => name === TOPIC);
        const saved = lostTopic === null ? [] : valuesOf(await prod.read(lostTopic));
        expect(saved).toEqual(change === "trimmed" ? [] : values(60));
      }, quick()),
  );
});

it("holds ten times the size of the disk", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      const capacityBytes = 1_000_000;
      const config = { ...tiered, "segment.bytes": "100000" };
      await prod.admin.createTopic(TOPIC, { partitions: 1, config });
      const disk = prod.machines[0].disk;
      disk.setCapacity(disk.usedBytes + capacityBytes);
      const large = values(210).map((value) => value.padEnd(50_000, "."));
      for (const value of large) {
        await prod.write(TOPIC, [value]);
        await simulation.sleep(50);
      }
      expect((await consume(world, large.length)).join()).toBe(large.join());
    },
    quick({ broker: { "remote.storage.chunk.bytes": "100000" } }),
  ));

it("recovers by itself from a disk that filled while the store was away", () =>
  World.run(async (world) => {
    const { prod, simulation, store } = world;
    await withHistory(world, { config: { "segment.bytes": "4000" } });
    const { disk } = prod.machines[0];
    disk.setCapacity(disk.usedBytes + 60_000);
    store.faults = { outage: "UNAVAILABLE" };
    const writing = prod.write(TOPIC, values(150, 60));
    await simulation.sleep(20_000);
    expect(await world.metrics()).toContain("millrace_storage_full 1");
    store.faults = {};
    await writing;
    expect(await readValues(world)).toEqual(values(210));
  }, quick()));

describe("retention", () => {
  it("KAFKA-15351: the log start is the tier's after a restart", () =>
    World.run(async (world) => {
      await withHistory(world);
      world.store.faults = { outage: "UNAVAILABLE" };
      world.prod.host.hosts[0]?.crash({ powerLoss: true }, 10);
      expect(await world.prod.admin.listOffsets(TOPIC, "earliest")).toMatchObject([{ offset: 0 }]);
    }, quick()));

  it("redpanda#29674: nothing is evicted before its upload, also right after a restart", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world);
      store.faults = { outage: "ACCESS_DENIED" };
      await prod.write(TOPIC, values(40, 60));
      prod.host.hosts[0]?.crash({}, 10);
      await simulation.sleep(30_000);
      expect((await stateOf(world)).sizeBytes).toBeGreaterThan(40 * 500);
      store.faults = {};
      await evicted(world);
      expect(await readValues(world)).toEqual(values(100));
    }, quick()));

  it("KAFKA-15352: a deletion commits the start first, without the store, and frees the objects later", () =>
    World.run(
      async (world) => {
        const { prod, store } = world;
        await withHistory(world);
        const chunks = (await world.keysOf(TOPIC, "log")).length;
        store.faults = { outage: "UNAVAILABLE" };
        await prod.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 41 }]);
        prod.host.hosts[0]?.crash({ powerLoss: true }, 10);
        expect(await stateOf(world)).toMatchObject({ logStartOffset: 41 });
        store.faults = {};
        await expireBackups(world);
        expect((await world.keysOf(TOPIC, "log")).length).toBeLessThan(chunks / 2);
        expect(await readValues(world)).toEqual(values(19, 41));
        expect(await restored(world)).toEqual(values(19, 41));
      },
      quick({ broker: shortLived }),
    ));

  it("KAFKA-20732: a record on disk and in the store counts once", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      const config = { ...tiered, "local.retention.bytes": "30000", "retention.bytes": "40000" };
      await prod.admin.createTopic(TOPIC, { partitions: 1, config });
      await prod.write(TOPIC, values(65));
      await simulation.sleep(10_000);
      expect(await stateOf(world)).toMatchObject({ logStartOffset: 0 });
      await prod.write(TOPIC, values(65, 65));
      await simulation.sleep(10_000);
      const keptBytes = (await readValues(world)).length * 570;
      expect(keptBytes).toBeGreaterThanOrEqual(40_000);
      expect(keptBytes).toBeLessThan(40_000 + 4600 + 2000);
    }, quick()));

  it("KAFKA-20609: a future timestamp does not keep a segment on disk", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      const config = { ...tiered, "local.retention.bytes": "-2", "local.retention.ms": "5000" };
      await prod.admin.createTopic(TOPIC, { partitions: 1, config });
      const timestamp = prod.client.runtime.clock.nowMs() + 3_000_000;
      await new Producer({ client: prod.client }).send({ topic: TOPIC, value: "early", timestamp });
      await prod.write(TOPIC, values(30));
      await simulation.sleep(2_000);
      expect((await stateOf(world)).sizeBytes).toBeGreaterThan(15_000);
      await evicted(world);
      expect(await readValues(world)).toEqual(["early", ...values(30)]);
    }, quick()));

  it("redpanda#26052: uploads begin again where retention has passed the uploaded end", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world, { config: { "retention.bytes": "40000" } });
      store.faults = { outage: "UNAVAILABLE" };
      await prod.write(TOPIC, values(140, 60));
      await simulation.sleep(5_000);
      const { logStartOffset, sizeBytes } = await stateOf(world);
      expect(logStartOffset).toBeGreaterThan(120);
      expect(sizeBytes).toBeLessThan(43_000);
      store.faults = {};
      await evicted(world);
      expect((await readValues(world)).slice(-70)).toEqual(values(70, 130));
    }, quick()));

  it.each(["recovers", "loses the topic"])(
    "that fails is in the health until the store %s",
    (end) =>
      World.run(
        async (world) => {
          const { prod, simulation, store } = world;
          await withHistory(world);
          await prod.admin.backups.create();
          store.faults = { outage: "ACCESS_DENIED" };
          await alter(world, { "retention.bytes": "10000" });
          await simulation.sleep(90_000);
          expect(world.stalls).toMatch(/retention .*orders-0/);
          if (end === "recovers") {
            store.faults = {};
          } else {
            await prod.admin.deleteTopic(TOPIC);
          }
          await prod.until(() => !world.stalls.includes("retention"));
        },
        quick({ broker: { "log.retention.check.interval.ms": "60000" } }),
      ),
  );

  it("expires by time, not past newer records, and makes no request while nothing is due", () =>
    World.run(async (world) => {
      const { prod, simulation, store } = world;
      await withHistory(world, { config: { "retention.ms": "100000" } });
      await simulation.sleep(50_000);
      await prod.write(TOPIC, values(30, 60));
      const producer = new Producer({ client: prod.client });
      for (const value of values(10, 90)) {
        await producer.send({ topic: TOPIC, value, timestamp: 1 });
      }
      await prod.admin.backups.create();
      store.requests.length = 0;
      await simulation.sleep(40_000);
      expect(store.requests).toEqual([]);
      await simulation.sleep(20_000);
      const kept = await readValues(world);
      expect(kept.slice(-40)).toEqual(values(40, 60));
      expect(kept.length).toBeLessThan(50);
      await simulation.sleep(50_000);
      expect(await stateOf(world)).toMatchObject({ logStartOffset: 100, logEndOffset: 100 });
    }, quick()));
});
