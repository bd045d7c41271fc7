// Backups and tiering through an unclean election, which the suite "everything" leaves out because
// it loses records. The store loses responses and applies writes late.
// BACKUP_SEEDS=100 runs more seeds.

import { expect, it } from "vitest";
import { World } from "../../integration/backups/world.js";
import { hostOf, stateOf } from "../../integration/tiering/fixtures.js";
import { drawSchedule, type FaultKind } from "./cluster/faults.js";
import { PARTITIONS, TOPIC, Writers } from "./site-writers.js";

const STORM_MS = 30_000;
const kinds: FaultKind[] = ["kill", "power loss", "freeze", "isolation", "cut off from nodes"];
const broker = {
  "remote.storage.backup.interval.ms": "1000",
  "remote.storage.backup.retention.ms": "12000",
  "remote.storage.chunk.bytes": "1024",
};
const seeds = Array.from({ length: Number(process.env["BACKUP_SEEDS"] ?? 2) }, (_, at) => at + 1);

const tiered = {
  "remote.storage.enable": "true",
  "local.retention.bytes": "1",
  "segment.bytes": "600",
};
const unclean = { "unclean.leader.election.enable": "true", "min.insync.replicas": "1" };
const settings = { replicationFactor: 2, config: { ...tiered, ...unclean } };

/** Lets a follower fall behind, and stops its leader before it returns. */
async function electUncleanly(world: World): Promise<void> {
  const { leaderId, replicas } = await stateOf(world, TOPIC);
  const followerId = replicas.find((id) => id !== leaderId);
  const [leader, follower] = [hostOf(world, leaderId), hostOf(world, followerId)];
  await world.simulation.sleep(4000);
  follower.crash({}, 12_000);
  await world.simulation.sleep(11_000);
  leader.crash({}, 12_000);
}

it.each(seeds)("seed %i: no gap, no aborted record, no needed object deleted, no orphan", (seed) =>
  World.run(
    async (world) => {
      const { prod, simulation, store } = world;
      const backUp = () => prod.until(() => prod.admin.backups.create().catch(() => false));
      await prod.admin.createTopic(TOPIC, { partitions: PARTITIONS, ...settings });
      const writers = new Writers(simulation, prod, "prod");
      store.faults = { lostResponseRate: 0.02, lateRate: 0.02, delayMaxMs: 60 };
      const schedule = drawSchedule(simulation.random, { nodes: 3, stormMs: STORM_MS, kinds });
      const storm = Promise.all([
        prod.host.unleash(schedule, () => undefined),
        electUncleanly(world),
      ]);
      for (let elapsedMs = 0; elapsedMs < STORM_MS; elapsedMs += 5000) {
        await simulation.sleep(5000);
        expect(await world.damage()).toEqual([]);
      }
      await storm;
      prod.host.calm();
      store.faults = {};

      // The writers go on, so this backup ends within transactions.
      const acknowledged = [...writers.acknowledged];
      await backUp();
      const { site } = await world.restore();
      await writers.stop();
      const [restored, original] = [await site.read(TOPIC), await prod.read(TOPIC)];
      const committed = new Set(original);
      expect(acknowledged.length).toBeGreaterThan(20);
      expect(restored.filter((line) => !committed.has(line))).toEqual([]);
      const successors = new Writers(simulation, site, "new");
      await site.until(() => successors.acknowledged.length > 20);
      await successors.stop();

      await simulation.sleep(30_000);
      expect(await world.damage()).toEqual([]);
      const { partitions = [] } = (await world.all()).at(-1)?.snapshot ?? {};
      const needed = partitions.reduce((sum, { copy }) => sum + (copy?.objectCount ?? 0), 0);
      expect(world.keys(/^logs\//)).toHaveLength(needed);
    },
    { seed, nodes: 3, broker },
  ),
);
