// The deletion of expired backups, and stores that have lost objects.

import { ObjectStoreError } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { quick, TOPIC, tiered, values, withHistory } from "../tiering/fixtures.js";
import { numbered, valuesOf, World } from "./world.js";

const KEEP_MS = 100_000;
const options = { broker: { "remote.storage.backup.retention.ms": String(KEEP_MS) } };

async function save({ prod }: World, value: string): Promise<void> {
  await prod.write("orders", [value]);
  await prod.admin.backups.create();
}

/** Makes five backups, of which the next collection deletes the first. */
async function withBackups(world: World, change: () => Promise<void> | void): Promise<void> {
  const { prod, simulation } = world;
  await prod.admin.createTopic("orders", { partitions: 1 });
  await save(world, "v0");
  await simulation.sleep(KEEP_MS / 2);
  for (const value of numbered(3, 1)) {
    await save(world, value);
  }
  await change();
  await simulation.sleep(KEEP_MS / 2 + 1_000);
  await save(world, "v4");
  await simulation.sleep(5_000);
}

describe("the garbage collection", () => {
  it.each(["oldest", "youngest"])(
    "goes on beside the %s expired snapshot, if that is locked",
    (which) =>
      World.run(async (world) => {
        const { prod, simulation, store } = world;
        const holds = (text: string) =>
          [...store.objects.values()].some((bytes) => Buffer.from(bytes).includes(text));
        const snapshot = async () => {
          await prod.admin.backups.create();
          return (await world.all()).at(-1).name.key;
        };
        await prod.admin.createTopic("orders", { partitions: 1 });
        await prod.write("orders", ["v0"]);
        const oldest = await snapshot();
        await prod.admin.createTopic("customers", { partitions: 1 });
        await prod.write("customers", ["erase-me"]);
        await snapshot();
        await prod.admin.deleteTopic("customers");
        const youngest = await snapshot();
        const locked = which === "oldest" ? oldest : youngest;
        const remove = store.delete.bind(store);
        store.delete = (key) =>
          key === locked
            ? Promise.reject(new ObjectStoreError("ACCESS_DENIED", "locked"))
            : remove(key);
        expect(holds("erase-me")).toBe(true);
        await simulation.sleep(KEEP_MS + 1_000);
        await save(world, "v1");
        await save(world, "v2");
        await simulation.sleep(KEEP_MS / 2);
        expect([holds("erase-me"), store.objects.has(locked)]).toEqual([false, true]);
        expect(await world.damage()).toEqual([]);
      }, options),
  );

  it("keeps the objects of a topic whose id an earlier topic had, with higher commit numbers", () =>
    World.run(async (world) => {
      await withBackups(world, async () => {
        const { archive, name, snapshot } = (await world.all()).at(-3);
        const partitions = snapshot.partitions.map((it) => ({
          ...it,
          copy: it.copy && { ...it.copy, commit: 100 },
        }));
        await archive.writeSnapshot(name, { ...snapshot, partitions });
      });
      expect(await world.damage()).toEqual([]);
      expect(await world.keysOf("orders", "manifest")).toHaveLength(4);
      expect(valuesOf(await (await world.restore()).site.read("orders"))).toEqual(numbered(5));
    }, options));

  it.each(["mirrored", "deleted", "tiered"])(
    "keeps an old object of a %s topic that only a backup in the middle reaches",
    (kind) =>
      World.run(async (world) => {
        const { prod, simulation } = world;
        const home = kind === "mirrored" ? await Site.start(simulation, "source", {}) : prod;
        const config = kind === "tiered" ? { "remote.storage.enable": "true" } : {};
        await home.admin.createTopic("orders", { partitions: 1, config });
        if (home !== prod) {
          await prod.admin.mirrors.create("orders", { from: home.address, once: true });
          await prod.until(async () => (await prod.admin.mirrors.list()).length === 0);
        }
        const { topicId } = await prod.admin.describeTopic("orders");
        await prod.admin.backups.create();
        await simulation.sleep(KEEP_MS / 2);
        await save(world, "v0");
        // This backup becomes one of an earlier, empty topic, whose numbers the next backup overtakes.
        const { archive, name, snapshot } = (await world.all()).at(-1);
        const empty = { endOffset: 0, lastEpoch: -1, sizeBytes: 0, objectCount: 0, manifest: null };
        const partitions = snapshot.partitions.map((it) =>
          it.topicId === topicId
            ? { ...it, cutOffset: 0, copy: { ...it.copy, ...empty, tier: undefined } }
            : it,
        );
        await archive.writeSnapshot(name, { ...snapshot, partitions });
        await save(world, "v1");
        await prod.admin.backups.create({ full: true });
        if (kind === "deleted") {
          await prod.admin.deleteTopic("orders");
        }
        await simulation.sleep(KEEP_MS / 2 + 1_000);
        await prod.admin.backups.create();
        await simulation.sleep(5_000);
        expect((await world.all())[0].name).toEqual(name);
        expect(await world.damage()).toEqual([]);
      }, options),
  );

  it("keeps a partition's objects while its oldest kept manifest cannot be read", () =>
    World.run(async (world) => {
      await withBackups(world, async () => {
        const [, oldestKept] = await world.keysOf("orders", "manifest");
        world.store.objects.get(oldestKept).fill(0);
      });
      expect(await world.keysOf("orders", "manifest")).toHaveLength(5);
    }, options));

  it("keeps everything while a snapshot cannot be read, and says so", () =>
    World.run(async (world) => {
      await withBackups(world, () => {
        world.store.objects.get(world.keys(/^snapshots/).at(-2)).fill(0);
      });
      expect(await world.keysOf("orders", "manifest")).toHaveLength(5);
      expect(world.stalls).toContain("the deletion of expired backups");
    }, options));
});

describe("the expiry of backups", () => {
  const broker = {
    "remote.storage.backup.interval.ms": "1000",
    "remote.storage.backup.retention.ms": "96000",
  };
  const count = ({ store }: World, pattern: RegExp) =>
    store.requests.filter((it) => pattern.test(it)).length;
  async function writeFor({ prod, simulation }: World, seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      await prod.write("orders", ["v"]);
      await simulation.sleep(1_000);
    }
  }

  it("reads about as much as it deletes, and spares a deleted topic's backups", () =>
    World.run(
      async (world) => {
        await world.prod.admin.createTopic("orders", { partitions: 1 });
        await writeFor(world, 105);
        world.store.requests.length = 0;
        await writeFor(world, 24);
        const backups = count(world, /^put snapshots/);
        expect(count(world, /^delete logs/)).toBeGreaterThan(backups / 2);
        expect(count(world, /^get logs/)).toBeLessThan(2 * backups);
        expect(count(world, /^get snapshots/)).toBeLessThan(2 * backups);
        const { topicId } = await world.prod.admin.describeTopic("orders");
        await world.prod.admin.deleteTopic("orders");
        await world.simulation.sleep(70_000);
        expect(await world.damage()).toEqual([]);
        await world.simulation.sleep(40_000);
        expect(world.keys(new RegExp(topicId))).toEqual([]);
      },
      { broker },
    ));

  it("delays no backup", () =>
    World.run(
      async (world) => {
        const { simulation, store } = world;
        const remove = store.delete.bind(store);
        store.delete = (key) => simulation.sleep(10_000).then(() => remove(key));
        await simulation.sleep(105_000);
        store.requests.length = 0;
        await simulation.sleep(30_000);
        expect(count(world, /^delete snapshots/)).toBeGreaterThan(0);
        expect(count(world, /^put snapshots/)).toBeGreaterThan(20);
      },
      { broker },
    ));
});

describe("an object that cannot be read", () => {
  it("is uploaded again if it is archived", () =>
    World.run(async (world) => {
      await world.prod.admin.createTopic("orders", { partitions: 1 });
      await save(world, "v0");
      world.store.archived.add((await world.keysOf("orders", "log"))[0]);
      await save(world, "v1");
      expect(valuesOf(await (await world.restore()).site.read("orders"))).toEqual(numbered(2));
    }));

  it("is named with its remedy if it is archived, and its records have left the disk", () =>
    World.run(async (world) => {
      await withHistory(world);
      await world.prod.admin.backups.create();
      const [key] = await world.keysOf(TOPIC, "log");
      world.store.archived.add(key);
      await expect(world.prod.admin.backups.create()).rejects.toThrow(`${key} is archived`);
      world.store.archived.clear();
      await world.prod.admin.backups.create();
    }, quick()));

  it.each(["ACCESS_DENIED", "UNAVAILABLE"])("stops no other partition: %s", (code) =>
    World.run(async (world) => {
      const { prod, store } = world;
      await prod.admin.createTopic("ledger", { partitions: 1 });
      await prod.write("ledger", ["v"]);
      await prod.admin.backups.create();
      await prod.admin.createTopic("orders", { partitions: 24 });
      const [key] = await world.keysOf("ledger", "manifest");
      const get = store.get.bind(store);
      store.get = (name, range) =>
        name === key ? Promise.reject(new ObjectStoreError(code, "refused")) : get(name, range);
      await prod.write("ledger", ["v"]);
      await expect(prod.admin.backups.create()).rejects.toThrow(
        /: 1 of \d+ partitions are incomplete/,
      );
    }),
  );
});

describe("a copy that has lost an object", () => {
  it.each([
    ["log", {}],
    ["manifest", {}],
    ["log", { ...tiered, "local.retention.bytes": "-2" }],
  ])("is uploaded again by the next backup of the idle partition: %s %j", (extension, config) =>
    World.run(async (world) => {
      await world.prod.admin.createTopic("orders", { partitions: 1, config });
      await save(world, "v0");
      await save(world, "v1");
      world.store.objects.delete((await world.keysOf("orders", extension)).at(-1));
      await world.prod.admin.backups.create();
      expect(valuesOf(await (await world.restore()).site.read("orders"))).toEqual(numbered(2));
    }),
  );

  it("is uploaded again within an hour, without a request", () =>
    World.run(async (world) => {
      await world.prod.admin.createTopic("orders", { partitions: 1 });
      await save(world, "v0");
      world.store.objects.delete((await world.keysOf("orders", "log"))[0]);
      await world.simulation.sleep(4_000_000);
      expect(valuesOf(await (await world.restore()).site.read("orders"))).toEqual(["v0"]);
    }));

  it("makes the backup incomplete if its records have left the disk", () =>
    World.run(async (world) => {
      await withHistory(world);
      await world.prod.admin.backups.create();
      const [key] = await world.keysOf(TOPIC, "log");
      const bytes = world.store.objects.get(key);
      world.store.objects.delete(key);
      await expect(world.prod.admin.backups.create()).rejects.toThrow(key);
      world.store.objects.set(key, bytes);
      await world.prod.admin.backups.create();
      expect(valuesOf(await (await world.restore()).site.read(TOPIC))).toEqual(values(60));
    }, quick()));
});
