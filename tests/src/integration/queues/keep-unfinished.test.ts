// Retention and the unfinished jobs of a queue.

import { loadMirrors } from "@millrace/broker";
import { ClusterWatch, planRemoval, WorkWatch } from "@millrace/client-admin";
import { defineQueue, Millrace } from "millrace";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { simulated } from "../sdk/sdk-world.js";
import { evicted, hostOf, stateOf, tiered } from "../tiering/fixtures.js";

await loadMirrors();

const RETENTION_MS = 10_000;
const trials = defineQueue("trials");
const broker = { "log.retention.check.interval.ms": "1000", "remote.storage.chunk.bytes": "4096" };
const padding = "x".repeat(600);

/** Leaves ten done jobs, the postponed job "held" at offset 10, and ten more done jobs. */
async function withHeldJob({ client, world }, config = {}, definition = trials) {
  await client.admin().createTopic("trials", {
    partitions: 1,
    config: { "retention.ms": RETENTION_MS, "segment.bytes": 2000, ...config },
  });
  const queue = client.queue(definition);
  const worker = queue.worker();
  void worker.run((job) => (job.id === "held" ? job.postpone({ delayMs: "1h" }) : undefined));
  for (let number = 0; number < 21; number++) {
    await queue.add(padding, { id: number === 10 ? "held" : `job-${number}` });
  }
  await world.simulation.sleep(1_000);
  await worker.close();
  return queue;
}

const clientOf = ({ simulation }, site) =>
  new Millrace({
    bootstrap: site.host.urls,
    runtime: simulation.node(`${site.name}-app`).runtime(),
  });

async function expectToRun(queue, sleep) {
  const ran = [];
  const worker = queue.worker();
  void worker.run(({ id }) => ran.push(id));
  expect(await queue.retryNow("held")).toBe(true);
  await sleep(8_000);
  await worker.close();
  expect(ran).toEqual(["held"]);
}

const startOf = async ({ admin }) =>
  (await admin.describeTopic("trials")).partitions[0].logStartOffset;
const heldLogs = async ({ admin }) => (await admin.describeStats({ include: ["topics"] })).heldLogs;

async function problemsOf({ admin, client }) {
  const traffic = await new ClusterWatch(admin).read({ include: ["groups", "topics"] });
  const watch = new WorkWatch(client);
  return (await watch.read(traffic)).problems;
}

it("keeps a job on every replica, and deletes the jobs before it and then the rest", () =>
  simulated(
    async (scene) => {
      const { sleep, world } = scene;
      const queue = await withHeldJob(scene);
      for (let failover = 0; failover < 3; failover++) {
        await sleep(2 * RETENTION_MS);
        const { leaderId, logStartOffset } = await stateOf(world, "trials");
        expect(logStartOffset).toBeGreaterThan(6);
        expect(logStartOffset).toBeLessThanOrEqual(10);
        hostOf(world, leaderId).crash({ powerLoss: true }, 12_000);
      }
      await sleep(2 * RETENTION_MS);
      await expectToRun(queue, sleep);
      expect(await stateOf(world, "trials")).toMatchObject({ logStartOffset: 21, sizeBytes: 0 });
    },
    { nodes: 3, broker },
  ));

it("keeps a job in the object store, and still frees the disk", () =>
  simulated(
    async (scene) => {
      const { sleep, world } = scene;
      const queue = await withHeldJob(scene, tiered);
      await sleep(3 * RETENTION_MS);
      await evicted(world, "trials");
      expect(await startOf(world.prod)).toBeGreaterThan(0);
      await heldLogs(world.prod);
      const [held] = await heldLogs(world.prod);
      expect(held).toMatchObject({ holder: "trials", jobId: "held", offset: 10 });
      expect(held.heldBytes).toBeGreaterThan(4_000);
      await expectToRun(queue, sleep);
      expect(await startOf(world.prod)).toBe(21);
    },
    { broker },
  ));

it("keeps the jobs that precede the queue's group", () =>
  simulated(
    async ({ client, sleep, world }) => {
      await client.admin().createTopic("trials", { config: { "retention.ms": RETENTION_MS } });
      await client.admin().queues.setKeepUnfinished("trials", true);
      await world.prod.write("trials", ["1"]);
      await sleep(2 * RETENTION_MS);
      expect(await startOf(world.prod)).toBe(0);
    },
    { broker },
  ));

it.each([
  [
    "retention.bytes",
    ({ admin }) => admin.alterConfig({ topic: "trials" }, { set: { "retention.bytes": "1" } }),
  ],
  ["a trim", ({ admin }) => admin.deleteRecords("trials", [{ partition: 0, beforeOffset: 15 }])],
  ["turning the setting off", ({ admin }) => admin.queues.setKeepUnfinished("trials", false)],
])("lets %s delete the job", (_, act) =>
  simulated(
    async (scene) => {
      await withHeldJob(scene);
      await scene.sleep(2 * RETENTION_MS);
      expect(await heldLogs(scene.world.prod)).toMatchObject([{ jobId: "held" }]);
      await act(scene.world.prod);
      await scene.sleep(2_000);
      expect(await startOf(scene.world.prod)).toBeGreaterThan(10);
    },
    { broker },
  ),
);

it("keeps a job in a restored cluster", () =>
  simulated(
    async (scene) => {
      const { sleep, world } = scene;
      await withHeldJob(scene);
      await sleep(2 * RETENTION_MS);
      await world.prod.admin.backups.create();
      const { site } = await world.restore({
        broker: { "log.retention.check.interval.ms": "100" },
      });
      await sleep(RETENTION_MS);
      await using client = clientOf(world, site);
      await expectToRun(client.queue(defineQueue("trials")), sleep);
    },
    { broker },
  ));

it.each([true, undefined])(
  "keeps a job in a restored topic of a deleted queue with keepUnfinished: %s",
  (keepUnfinished) =>
    simulated(
      async (scene) => {
        const { connect, sleep, world } = scene;
        const { admin } = world.prod;
        await withHeldJob(scene, {}, defineQueue("trials", { keepUnfinished }));
        await sleep(2 * RETENTION_MS);
        await admin.backups.create();
        await admin.queues.setKeepUnfinished("trials", false);
        await admin.deleteGroup("trials", { keepTopic: true });
        await admin.deleteTopic("trials");
        const copy = await admin.restoreTopic("trials", { as: "copy" });
        const original = await admin.restoreTopic("trials");
        expect(copy.warnings).toEqual([expect.stringContaining("retention.ms=-1")]);
        expect(original.warnings.join().includes("keeps its unfinished jobs")).toBe(
          keepUnfinished === true,
        );
        await sleep(RETENTION_MS);
        expect((await stateOf(world, "copy")).logStartOffset).toBeLessThanOrEqual(10);
        await expectToRun(connect().queue(defineQueue("trials")), sleep);
      },
      { broker },
    ),
);

it("keeps a job in a mirror, also after its promotion", () =>
  simulated(
    async (scene) => {
      const { sleep, world } = scene;
      await withHeldJob(scene);
      await sleep(2 * RETENTION_MS);
      const options = { broker: { "log.retention.check.interval.ms": "100" } };
      const site = await Site.start(world.simulation, "dr", options);
      await site.admin.mirrors.create("trials", { from: world.prod.address });
      await site.caughtUp();
      await sleep(RETENTION_MS);
      await site.admin.mirrors.promote("trials");
      await site.mirror(({ state }) => state === "promoted");
      await sleep(RETENTION_MS);
      const { config } = await site.admin.describeTopic("trials");
      expect(config.find(({ key }) => key === "retention.ms").value).toBe(String(RETENTION_MS));
      await using client = clientOf(world, site);
      await expectToRun(client.queue(defineQueue("trials")), sleep);
    },
    { broker },
  ));

it("deletes the done jobs of a transaction, whose marker ends the log", () =>
  simulated(
    async ({ client, sleep, world }) => {
      const queue = client.queue(
        defineQueue("trials", { keepUnfinished: true, retentionMs: 2_000 }),
      );
      void queue.work(() => undefined);
      await client.transaction((transaction) => queue.add(1, { transaction }));
      await sleep(5_000);
      expect(await stateOf(world, "trials")).toMatchObject({ logStartOffset: 2, sizeBytes: 0 });
    },
    { broker },
  ));

it("is named by health, and counted by the plan of a lowered retention", () =>
  simulated(
    async (scene) => {
      const { admin, client } = scene.world.prod;
      await withHeldJob(scene, { "retention.ms": "1h" });
      await scene.sleep(2 * RETENTION_MS);
      const [resource, change] = [{ topic: "trials" }, { set: { "retention.ms": RETENTION_MS } }];
      const { lines } = await planRemoval(client, { kind: "settings", resource, change });
      expect(lines).toEqual([
        "retention.ms becomes 10 seconds.",
        expect.stringContaining("deletes up to 10 records"),
        "The queue trials keeps its unfinished jobs, and with them 11 older records of trials.",
      ]);
      await admin.alterConfig(resource, change);
      await scene.sleep(70_000);
      const problems = await problemsOf(scene.world.prod);
      expect(problems.map(({ kind }) => kind)).not.toContain("expiring-jobs");
      expect(problems.find(({ kind }) => kind === "held-log").message).toMatch(
        /trials-0 is held from offset 10 by the unfinished job "held" of the queue trials: [\d,]+ bytes/,
      );
    },
    { broker },
  ));

it("names a job that was removed before its turn, until a worker has passed it", () =>
  simulated(
    async ({ client, sleep, world }) => {
      const queue = client.queue(
        defineQueue("trials", { keepUnfinished: true, retentionMs: RETENTION_MS }),
      );
      await queue.add(padding, { id: "first" });
      await queue.add(padding, { id: "held" });
      expect([await queue.remove("held"), await queue.remove("first")]).toEqual([true, true]);
      await sleep(70_000);
      const problems = await problemsOf(world.prod);
      expect(problems.find(({ kind }) => kind === "held-log").message).toMatch(
        /offset 1 by the unfinished job "held" .* removed before its turn, start a worker/,
      );
      const ran = [];
      void queue.work(({ id }) => ran.push(id));
      await sleep(8_000);
      expect([ran, await startOf(world.prod)]).toEqual([[], 2]);
    },
    { broker },
  ));

it.each(["keepUnfinished", "prioritized"])(
  "turns %s on again in a queue that another client has created again",
  (flag) =>
    simulated(async ({ client, connect, sleep, world }) => {
      const { admin } = world.prod;
      const queue = client.queue(defineQueue("trials", { [flag]: true }));
      await queue.add(1);
      await admin.queues.setKeepUnfinished("trials", false);
      await admin.queues.setPrioritized("trials", false);
      await admin.deleteGroup("trials", { keepTopic: true });
      await admin.deleteTopic("trials");
      await connect().queue(defineQueue("trials")).add(2);
      await sleep(1_000);
      await queue.add(3);
      expect(await admin.queues.settings("trials")).toMatchObject({ [flag]: true });
    }),
);

it("lets the jobs of keepUnfinished: false expire, until that queue is deleted", () =>
  simulated(
    async ({ client, connect, sleep, world }) => {
      const { admin } = world.prod;
      const options = { retentionMs: RETENTION_MS, keepUnfinished: false };
      const queue = client.queue(defineQueue("trials", options));
      await queue.ready();
      await queue.add(1);
      await sleep(2 * RETENTION_MS);
      expect([await startOf(world.prod), await admin.queues.settings("trials")]).toMatchObject([
        1,
        { keepUnfinished: false },
      ]);
      await admin.deleteTopic("trials");
      await admin.deleteGroup("trials");
      await connect()
        .queue(defineQueue("trials", { retentionMs: RETENTION_MS }))
        .add(2);
      await sleep(2 * RETENTION_MS);
      expect(await startOf(world.prod)).toBe(0);
    },
    { broker },
  ));

it("holds nothing in a topic that a deleted queue has left behind", () =>
  simulated(
    async ({ client, sleep, world }) => {
      await client.queue(defineQueue("trials", { retentionMs: RETENTION_MS })).add(1);
      await world.prod.admin.deleteGroup("trials", { keepTopic: true });
      await sleep(2 * RETENTION_MS);
      expect(await startOf(world.prod)).toBe(1);
    },
    { broker },
  ));

it("lets retention go on after a trim of the held job, without a worker", () =>
  simulated(
    async (scene) => {
      await withHeldJob(scene);
      const { prod } = scene.world;
      await prod.admin.deleteRecords("trials", [{ partition: 0, beforeOffset: 11 }]);
      await scene.sleep(3 * RETENTION_MS);
      expect(await startOf(prod)).toBe(21);
    },
    { broker },
  ));

const remedies = {
  "removing the job": (queue) => queue.remove("held"),
  "trimming the job": (_, admin) =>
    admin.deleteRecords("trials", [{ partition: 0, beforeOffset: 11 }]),
  "clearing the queue": (queue) => queue.clear({ states: ["retrying"] }),
};

it.each([1, 3].flatMap((nodes) => Object.keys(remedies).map((remedy) => [nodes, remedy])))(
  "frees %i full disks after a restart, by %s",
  (nodes, remedy) =>
    simulated(
      async (scene) => {
        const queue = await withHeldJob(scene);
        const { prod } = scene.world;
        await scene.sleep(2 * RETENTION_MS);
        for (const [index, machine] of prod.machines.entries()) {
          // What is left is too little for a new reserve.
          await machine.runtime().fileSystem.removeFile("/data/.millrace_reserve");
          machine.disk.setCapacity(machine.disk.usedBytes + 300_000);
          prod.host.hosts[index].crash({}, 20_000);
          await scene.sleep(40_000);
        }
        await remedies[remedy](queue, prod.admin);
        await scene.sleep(RETENTION_MS);
        expect(await startOf(prod)).toBe(21);
        // So little has been freed that the disks are still full.
        await prod.admin.deleteGroup("trials", { keepTopic: true });
        expect(await prod.admin.listGroups()).toEqual([]);
      },
      { broker, nodes },
    ),
);
