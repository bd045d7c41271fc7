// Restores that meet faults: of the store, of their own process, and of a manifest.

import { loadBackups } from "@millrace/broker";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { evicted, quick, readValues, TOPIC, tiered, values } from "../tiering/fixtures.js";
import { openTransaction } from "./open-transaction.js";
import { valuesOf, World } from "./world.js";

const { findBackup, restoreBackup } = await loadBackups();
const smallChunks = { broker: { "remote.storage.chunk.bytes": "1024" } };

async function withBackup({ prod }: World): Promise<void> {
  await prod.admin.createTopic(TOPIC, { partitions: 1 });
  await prod.write(TOPIC, values(40));
  await prod.admin.backups.create();
}

/** Restores into the same directory each time. */
async function attempt({ simulation, store }: World, options = {}) {
  const runtime = simulation.node("new-1").runtime();
  const backup = await findBackup(store, runtime, options);
  return await restoreBackup(backup, { runtime, path: "/data", nodeId: 1, ...options });
}

async function failHalfWay(world: World, options = {}): Promise<void> {
  const onProgress = (done, total) => {
    world.store.faults = done > total / 2 ? { outage: "UNAVAILABLE" } : {};
  };
  await expect(attempt(world, { ...options, onProgress })).rejects.toThrow("UNAVAILABLE");
  world.store.faults = {};
  world.store.requests.length = 0;
}

const restored = async ({ simulation }: World): Promise<string[]> =>
  valuesOf(await (await Site.start(simulation, "new")).read(TOPIC));

const downloads = ({ store }: World): number =>
  store.requests.filter((it) => /^get .*\.log$/.test(it)).length;

describe("a repeated restore", () => {
  it("downloads only the rest, and keeps its backup although a newer one exists", () =>
    World.run(async (world) => {
      await withBackup(world);
      await failHalfWay(world);
      await world.prod.write(TOPIC, ["later"]);
      await world.prod.admin.backups.create();
      expect(await attempt(world)).toMatchObject({ isResumed: true, missing: [] });
      expect(downloads(world)).toBeLessThanOrEqual(10);
      await expect(attempt(world)).rejects.toThrow("not empty");
      expect(await restored(world)).toEqual(values(40));
    }, smallChunks));

  it("starts over for another backup", () =>
    World.run(async (world) => {
      await withBackup(world);
      const { timeMs: atMs } = await world.prod.admin.backups.status();
      await world.prod.write(TOPIC, values(60, 40));
      await world.prod.admin.backups.create();
      await failHalfWay(world);
      expect(await attempt(world, { atMs })).toMatchObject({ isResumed: false, timeMs: atMs });
      expect(await restored(world)).toEqual(values(40));
    }, smallChunks));

  it("takes the full backup that replaces a damaged one", () =>
    World.run(async (world) => {
      await withBackup(world);
      world.store.objects.get((await world.keysOf(TOPIC, "log"))[3]).fill(0);
      await expect(attempt(world)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
      await world.prod.admin.backups.create({ full: true });
      await attempt(world);
      expect(await restored(world)).toEqual(values(40));
    }, smallChunks));

  it("gives the same result after a power cut at any moment", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await withBackup(world);
      await openTransaction(prod, TOPIC, "open");
      await prod.admin.backups.create();
      const machine = simulation.node("new-1");
      const hasPlan = () => machine.disk.paths().includes("/data/restore-plan.json");
      let attempts = 0;
      for (let lifeMs = 50; attempts < 2 || hasPlan(); lifeMs += 7) {
        attempts++;
        const failure = await Promise.race([
          attempt(world).then(
            () => undefined,
            (error) => error,
          ),
          simulation.sleep(lifeMs),
        ]);
        expect(failure).toBeUndefined();
        machine.crash();
      }
      expect(attempts).toBeGreaterThan(5);
      const site = await Site.start(simulation, "new");
      expect(valuesOf(await site.read(TOPIC))).toEqual(values(40));
      expect(await site.endOffsets(TOPIC)).toEqual([42]);
    }, smallChunks));
});

describe("a damaged manifest", () => {
  it("costs no record, also among replaced chunks and later ones", () =>
    World.run(async (world) => {
      const { prod, store } = world;
      await withBackup(world);
      await prod.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 5 }]);
      await prod.write(TOPIC, values(3, 40));
      const { timeMs: atMs } = await prod.admin.backups.create({ full: true });
      const manifests = await world.keysOf(TOPIC, "manifest");
      await prod.write(TOPIC, ["later"]);
      await prod.admin.backups.create();
      for (const key of manifests) {
        store.objects.get(key)[20] ^= 1;
      }
      const report = await attempt(world, { atMs });
      expect(report).toMatchObject({ missing: [], rebuiltManifests: [expect.any(String)] });
      expect(await restored(world)).toEqual(values(38, 5));
      expect((await world.damage()).map(({ isHarmless }) => isHarmless)).toEqual([true, true]);
    }, smallChunks));

  it("is not rebuilt without all its chunks", () =>
    World.run(async (world) => {
      await withBackup(world);
      world.store.objects.delete((await world.keysOf(TOPIC, "manifest")).at(-1));
      world.store.objects.get((await world.keysOf(TOPIC, "log"))[3])[100] ^= 1;
      await expect(attempt(world)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    }, smallChunks));

  it("of a tier is replaced by the next backup, with the outcomes of its transactions", () =>
    World.run(async (world) => {
      const { prod, store } = world;
      await prod.admin.createTopic(TOPIC, { partitions: 1, config: tiered });
      await (await openTransaction(prod, TOPIC, "aborted"))(false);
      await prod.write(TOPIC, values(60));
      await evicted(world);
      await prod.admin.backups.create();
      for (const key of await world.keysOf(TOPIC, "manifest")) {
        store.objects.delete(key);
      }
      await prod.admin.backups.create();
      expect(await readValues(world)).toEqual(values(60));
      expect(await attempt(world)).toMatchObject({ missing: [], rebuiltManifests: [] });
      expect(await restored(world)).toEqual(values(60));
    }, quick()));
});
