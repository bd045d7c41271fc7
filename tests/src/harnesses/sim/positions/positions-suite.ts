// The positions suite: a log loses records that a kept position has passed, and new records take their
// offsets. The position's reader must get exactly the new ones, also after a restore or a promotion.

import { strictEqual } from "node:assert";
import { loadBackups, loadMirrors } from "@millrace/broker";
import { SimObjectStore, Simulation } from "@millrace/simulation";
import { Site } from "../site.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { type Kind, kinds, type Stage } from "./kinds.js";
import { bugs } from "./planted-bugs.js";

const [backups] = await Promise.all([loadBackups(), loadMirrors()]);

interface Scene extends Stage {
  store: SimObjectStore;
  clusterCount: number;
}

type Loss = (scene: Scene, topic: string, write: () => Promise<void>) => Promise<void>;

async function restoreCluster(scene: Scene): Promise<void> {
  const { simulation, store } = scene;
  scene.site.retire();
  const name = `restored${scene.clusterCount++}`;
  const runtime = simulation.node(`${name}-1`).runtime();
  const backup = await backups.findBackup(store, runtime, {});
  await backups.restoreBackup(backup, { runtime, path: "/data", nodeId: 1 });
  scene.store = new SimObjectStore(simulation.node("bucket").runtime());
  const broker = { "remote.storage.url": `s3://bucket/${name}` };
  scene.site = await Site.start(simulation, name, { broker, objectStore: scene.store });
}

async function restoreTopic({ site: { admin } }: Scene, topic: string): Promise<void> {
  await admin.deleteTopic(topic);
  await admin.restoreTopic(topic);
}

const olderBackup =
  (restore: typeof restoreTopic): Loss =>
  async (scene, topic, write) => {
    await scene.site.admin.backups.create();
    await write();
    await restore(scene, topic);
  };

/** Longer than a start, a commit and a lease together. */
const SETTLE_MS = 15_000;
const NO_LOSS = "a restart without a loss";

const losses: Readonly<Record<string, Loss>> = {
  async [NO_LOSS]({ site }, _, write) {
    await write();
    await site.cutPower();
  },
  async "a power cut with flush=os"(scene, topic, write) {
    const { simulation, site } = scene;
    await site.admin.alterConfig({ topic }, { set: { flush: "os" } });
    // A checkpoint syncs the log five seconds after the first write to an idle broker.
    await simulation.sleep(20_000);
    scene.settleMs = 1_000;
    await write();
    await site.cutPower();
    scene.settleMs = SETTLE_MS;
  },
  async "an unclean election"({ simulation, site }, topic, write) {
    const replicas = (await site.admin.describeTopic(topic)).partitions[0]?.replicas ?? [];
    const [leader, follower] = replicas.map((id) =>
      site.host.hosts.find(({ node }) => node?.nodeId === id),
    );
    const returnsAtMs = simulation.nowMs + 120_000;
    follower?.crash({}, 120_000);
    await simulation.sleep(20_000);
    await write();
    await simulation.sleep(returnsAtMs - 1_000 - simulation.nowMs);
    leader?.crash({}, 60_000);
    await simulation.sleep(40_000);
    await site.admin.electLeaders("unclean");
    await simulation.sleep(60_000);
  },
  "an older backup of the cluster": olderBackup(restoreCluster),
  "an older backup of the topic": olderBackup(restoreTopic),
};

/** What follows the new records. It loses none of them. */
const sequels: Readonly<Record<string, typeof restoreTopic>> = {
  "nothing more": () => Promise.resolve(),
  async "a restore of the cluster"(scene) {
    await scene.site.admin.backups.create();
    await restoreCluster(scene);
  },
  async "a restore of the topic"(scene, topic) {
    await scene.site.admin.backups.create();
    await restoreTopic(scene, topic);
  },
  async "a promotion"(scene) {
    const standby = await Site.start(scene.simulation, "standby");
    await standby.admin.mirrors.create("all", { from: scene.site.address, topics: "*" });
    await standby.caughtUp();
    await standby.admin.mirrors.promote("all");
    scene.site = standby;
  },
};

/** Consecutive seeds go through all combinations. */
function choose(seed: number): string[] {
  let rest = seed;
  return [kinds, losses, sequels].map((table) => {
    const names = Object.keys(table);
    const name = names[rest % names.length] as string;
    rest = Math.floor(rest / names.length);
    return name;
  });
}

async function play(
  simulation: Simulation,
  [kindName = "", loss = "", sequel = ""]: string[],
): Promise<number> {
  const { random } = simulation.node("author").runtime();
  const values = (name: string): string[] =>
    Array.from({ length: 1 + random.below(8) }, (_, index) => `${name}${index}`);
  const store = new SimObjectStore(simulation.node("bucket").runtime());
  const nodes = loss === "an unclean election" ? 3 : 1;
  const broker = {
    "remote.storage.url": "s3://bucket/prod",
    "group.initial.rebalance.delay.ms": "0",
  };
  const site = await Site.start(simulation, "prod", { nodes, broker, objectStore: store });
  const scene = { simulation, site, store, settleMs: SETTLE_MS, clusterCount: 0 };
  const kind = kinds[kindName]?.(scene) as Kind;
  const config = { "min.insync.replicas": "1" };
  await site.admin.createTopic(kind.topic, {
    partitions: 1,
    replicationFactor: Math.min(nodes, 2),
    config,
  });
  await kind.pass(values("kept"));
  const endOf = async (): Promise<number> => (await scene.site.endOffsets(kind.topic))[0] ?? 0;
  let passedEnd = 0;
  await losses[loss]?.(scene, kind.topic, async () => {
    await kind.pass(values("lost"));
    passedEnd = await endOf();
  });
  await simulation.sleep(10_000);
  strictEqual((await endOf()) === passedEnd, loss === NO_LOSS, "the loss has not gone as planned");
  const added = values("new");
  await kind.add(added);
  await sequels[sequel]?.(scene, kind.topic);
  // A copy has other epochs, so a saved position does not find there where such a loss begins.
  const mayRepeat = /power cut|election/.test(loss) && /topic|promotion/.test(sequel);
  await kind.verify(added, { mayRepeat });
  return added.length;
}

async function run({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation({ seed, maxVirtualMs: 3_600_000, ...(log && { log }) });
  const choices = choose(seed);
  const removeBug = bug === undefined ? undefined : bugs[bug]?.();
  const outcome = await simulation
    .run(() => play(simulation, choices))
    .catch(String)
    .finally(removeBug);
  const count = typeof outcome === "number" ? outcome : 0;
  return {
    seed,
    problem: typeof outcome === "string" ? `${choices.join(", ")}: ${outcome}` : undefined,
    counts: true,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map(choices.map((name) => [name, 1])),
    acknowledged: count,
    read: count,
  };
}

const names = [kinds, losses, sequels].map((table) => Object.keys(table));

export const positionsSuite: Suite = {
  name: "positions",
  unit: "records",
  bugs: Object.keys(bugs),
  plantedSeedsMax: 40,
  requiredFaults: names.flat(),
  faultsSeenWithin: names.reduce((product, { length }) => product * length, 1),
  run,
};
