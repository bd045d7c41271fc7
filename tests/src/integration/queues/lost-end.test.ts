// A log has lost records that its queue or group had finished. New ones take their offsets, and must run.

import { loadMirrors } from "@millrace/broker";
import { defineQueue, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { numbered, valuesOf, World } from "../backups/world.js";

await loadMirrors();

/** Starts a worker, and returns its machine and the jobs that it has run. */
function startWorker({ prod, simulation }: World, name: string, site = prod, mode = "queue") {
  const machine = simulation.node(name);
  const seen = [];
  void new Millrace({ runtime: machine.runtime(), bootstrap: site.host.urls })
    .consumer({
      group: "jobs",
      topics: "jobs",
      from: "earliest",
      ...(mode === "queue" && { mode }),
    })
    .run((record) => void seen.push(record.text()));
  return { machine, seen };
}

/** Finishes 20 jobs, and ends their worker. */
async function finishJobs(world: World, { machine, seen }) {
  const before = seen.length;
  await world.prod.write("jobs", numbered(20));
  await world.prod.until(() => seen.length === before + 20);
  await world.simulation.sleep(1_000);
  machine.crash();
}

/** Ends the worker, and then skips 20 jobs by a reset. */
async function skipJobs({ prod, simulation }: World, { machine, seen }) {
  machine.crash();
  await simulation.sleep(50_000);
  await prod.write("jobs", numbered(20));
  const offsets = [{ topic: "jobs", partition: 0, offset: seen.length + 20 }];
  await prod.admin.alterGroupOffsets("jobs", offsets);
}

async function startMirror({ prod, simulation }: World, options = {}) {
  const standby = await Site.start(simulation, "standby", options);
  await standby.admin.mirrors.create("jobs", { from: prod.address, topics: "*" });
  await standby.caughtUp();
  await simulation.sleep(30_000);
  return standby;
}

const UNSYNCED = { flush: "os", "flush.ms": "600000" };

const losses = {
  async "a power cut with flush=os"(world: World, mode: string, finish) {
    const { prod, simulation } = world;
    await prod.admin.createTopic("jobs", { partitions: 1, config: UNSYNCED });
    const worker = startWorker(world, "first", prod, mode);
    await simulation.sleep(5_000);
    await finish(world, worker);
    await prod.cutPower();
  },
  async "an unclean election"(world: World, mode: string, finish) {
    const { prod, simulation } = world;
    const config = { "min.insync.replicas": "1" };
    await prod.admin.createTopic("jobs", { partitions: 1, replicationFactor: 2, config });
    const [{ replicas }] = (await prod.admin.describeTopic("jobs")).partitions;
    const [leader, follower] = replicas.map((id) =>
      prod.host.hosts.find(({ node }) => node?.nodeId === id),
    );
    const worker = startWorker(world, "first", prod, mode);
    await simulation.sleep(20_000);
    await prod.write("jobs", ["kept"]);
    await prod.until(() => worker.seen.length === 1);
    const followerReturnsAtMs = simulation.nowMs + 100_000;
    follower.crash({}, 100_000);
    await finish(world, worker);
    await simulation.sleep(followerReturnsAtMs - 1_000 - simulation.nowMs);
    leader.crash({}, 80_000);
    await simulation.sleep(40_000);
    await prod.admin.electLeaders("unclean");
    await simulation.sleep(90_000);
  },
};

describe.each([
  { loss: "a power cut with flush=os", nodes: 1 },
  { loss: "an unclean election", nodes: 3 },
])("after $loss", ({ loss, nodes }) => {
  const afterLoss = (
    test,
    { newJobs = numbered(30, 100), mode = "queue", finish = finishJobs } = {},
  ) =>
    World.run(
      async (world) => {
        await losses[loss](world, mode, finish);
        expect((await world.prod.endOffsets("jobs"))[0]).toBeLessThan(20);
        const { seen } = await test(world, newJobs);
        await world.simulation.sleep(60_000);
        expect(seen.sort()).toEqual(newJobs);
      },
      { nodes },
    );

  it("a worker runs the jobs that come after it", () =>
    afterLoss(async (world, newJobs) => {
      const worker = startWorker(world, "second");
      await world.simulation.sleep(30_000);
      await world.prod.write("jobs", newJobs);
      return worker;
    }));

  it("the jobs that come before a worker count as waiting, and run", () =>
    afterLoss(async (world, newJobs) => {
      await world.prod.write("jobs", newJobs);
      const counts = await clientOf(world.prod).queue(defineQueue("jobs")).counts();
      expect(counts.waiting).toBe(30);
      return startWorker(world, "second");
    }));

  it("a queue that was reset runs the new jobs", () =>
    afterLoss(
      async (world, newJobs) => {
        await world.prod.write("jobs", newJobs);
        return startWorker(world, "second");
      },
      { finish: skipJobs },
    ));

  describe.each(["queue", "group"])("a %s reads the new records", (mode) => {
    it.each([1, 30])("in a restored cluster, if %i have come", (count) =>
      afterLoss(
        async (world, newJobs) => {
          await world.prod.write("jobs", newJobs);
          await world.prod.admin.backups.create();
          return startWorker(world, "second", (await world.restore()).site, mode);
        },
        { mode, newJobs: numbered(count, 100) },
      ),
    );

    it("that come after its mirror has begun", () =>
      afterLoss(
        async (world, newJobs) => {
          const standby = await startMirror(world);
          await world.prod.write("jobs", newJobs);
          await standby.admin.mirrors.promote("jobs");
          return startWorker(world, "second", standby, mode);
        },
        { mode },
      ));

    it("and its lag and the plan of a reset count them", () =>
      afterLoss(
        async (world, newJobs) => {
          const { admin } = world.prod;
          const [end] = await world.prod.endOffsets("jobs");
          await world.prod.write("jobs", newJobs);
          expect(await admin.groupLag("jobs")).toMatchObject([{ committedOffset: end, lag: 30 }]);
          expect(await admin.planGroupMove("jobs", { by: 1 })).toMatchObject([
            { oldOffset: end, newOffset: end + 1, skipped: 1 },
          ]);
          return startWorker(world, "second", world.prod, mode);
        },
        { mode },
      ));

    it("in a restored topic", () =>
      afterLoss(
        async (world, newJobs) => {
          const { prod } = world;
          await prod.write("jobs", newJobs);
          await prod.admin.backups.create();
          await prod.admin.deleteTopic("jobs");
          await prod.admin.restoreTopic("jobs");
          return startWorker(world, "second", prod, mode);
        },
        { mode },
      ));

    it.each([{}, { now: true }, { now: true, consistent: true }])(
      "after a promotion with %j",
      (how) =>
        afterLoss(
          async (world, newJobs) => {
            await world.prod.write("jobs", newJobs);
            const standby = await startMirror(world);
            const { notes } = await standby.caughtUp();
            expect(notes.join()).toMatch(
              new RegExp(`${mode} jobs continues at offset [01] of jobs-0`),
            );
            await standby.admin.mirrors.promote("jobs", how);
            return startWorker(world, "second", standby, mode);
          },
          { mode },
        ),
    );
  });

  it("`keepUnfinished` keeps the jobs that come before a worker", () =>
    afterLoss(
      async (world, newJobs) => {
        const { prod, simulation } = world;
        await prod.admin.queues.setKeepUnfinished("jobs", true);
        await prod.write("jobs", newJobs);
        await prod.admin.alterConfig({ topic: "jobs" }, { set: { "retention.ms": "10000" } });
        await simulation.sleep(900_000);
        return startWorker(world, "second");
      },
      { newJobs: ["new"] },
    ));
});

describe("a queue whose position was copied runs the jobs that follow a loss", () => {
  const copies = {
    async "in a restored topic"({ prod }: World, finish) {
      await finish();
      await prod.admin.backups.create();
      await prod.admin.deleteTopic("jobs");
      await prod.admin.restoreTopic("jobs");
      return prod;
    },
    async "in a promoted mirror"(world: World, finish) {
      const standby = await startMirror(world);
      await standby.admin.alterConfig({ topic: "jobs" }, { set: UNSYNCED });
      await finish();
      await standby.admin.mirrors.promote("jobs");
      return standby;
    },
  };

  it.each(Object.keys(copies))("%s", (copy) =>
    World.run(
      async (world) => {
        await world.prod.admin.createTopic("jobs", { partitions: 1, config: UNSYNCED });
        const worker = startWorker(world, "first");
        await world.simulation.sleep(5_000);
        const site = await copies[copy](world, () => finishJobs(world, worker));
        await site.cutPower();
        expect((await site.endOffsets("jobs"))[0]).toBeLessThan(20);

        const newJobs = numbered(30, 100);
        await site.write("jobs", newJobs);
        const { seen } = startWorker(world, "second", site);
        await world.simulation.sleep(60_000);
        expect(seen.sort()).toEqual(newJobs);
      },
      { nodes: 1 },
    ),
  );
});

it.each([
  { mode: "queue", lostCount: 2 },
  { mode: "queue", lostCount: 20 },
  { mode: "group", lostCount: 2 },
  { mode: "group", lostCount: 20 },
])(
  "a $mode reads every new record after a second unclean election has brought back $lostCount",
  ({ lostCount, mode }) =>
    World.run(
      async (world) => {
        const { prod, simulation } = world;
        const config = { "min.insync.replicas": "1" };
        await prod.admin.createTopic("jobs", { partitions: 1, replicationFactor: 2, config });
        const [{ replicas }] = (await prod.admin.describeTopic("jobs")).partitions;
        const [first, second] = replicas.map((id) =>
          prod.host.hosts.find(({ node }) => node?.nodeId === id),
        );
        /** Stops the leader just before the other replica returns, and elects that one. */
        const handOver = async (leader, atMs: number) => {
          await simulation.sleep(atMs - 1_000 - simulation.nowMs);
          leader.crash({}, 201_000);
          await simulation.sleep(40_000);
          await prod.admin.electLeaders("unclean");
        };
        await prod.write("jobs", ["kept"]);
        await simulation.sleep(20_000);
        const returnsAtMs = simulation.nowMs + 100_000;
        second.crash({}, 100_000);
        await prod.write("jobs", numbered(lostCount, 200));
        await handOver(first, returnsAtMs);
        const worker = startWorker(world, "first", prod, mode);
        await prod.write("jobs", numbered(8));
        await prod.until(() => worker.seen.length === 9);
        await simulation.sleep(10_000);
        worker.machine.crash();
        await handOver(second, returnsAtMs + 200_000);
        expect(await prod.endOffsets("jobs")).toEqual([1 + lostCount]);

        const newJobs = numbered(30, 100);
        await prod.write("jobs", newJobs);
        const { seen } = startWorker(world, "second", prod, mode);
        await simulation.sleep(60_000);
        expect(seen).toEqual(expect.arrayContaining(newJobs));
      },
      { nodes: 3 },
    ),
);

it.each([
  { isCleared: false, kind: "lost" },
  { isCleared: true, kind: "unconfirmed" },
])(
  "a leader that is killed before it has stored its high watermark keeps a copy of kind $kind",
  ({ isCleared, kind }) =>
    World.run(
      async ({ prod, simulation }) => {
        const config = { "min.insync.replicas": "1" };
        await prod.admin.createTopic("jobs", { partitions: 1, replicationFactor: 2, config });
        await prod.write("jobs", ["kept"]);
        const [{ replicas }] = (await prod.admin.describeTopic("jobs")).partitions;
        const [leader, follower] = replicas.map((id) =>
          prod.host.hosts.findIndex(({ node }) => node?.nodeId === id),
        );
        const ask = async (api) =>
          (await prod.client.request("any", api, { timeoutMs: 5_000 })).body.losses;
        const wakesAtMs = simulation.nowMs + 60_000;
        prod.machines[follower].pause(60_000);
        await simulation.sleep(30_000);
        await prod.write("jobs", numbered(20));
        prod.host.hosts[leader].crash({}, 90_000);
        await simulation.sleep(wakesAtMs + 30_000 - simulation.nowMs);
        await prod.admin.electLeaders("unclean");
        if (isCleared) {
          await ask("clearLosses");
        }
        await simulation.sleep(60_000);
        const copies = (await ask("listLosses")).filter(({ file }) => file !== null);
        expect(copies).toMatchObject([{ kind, firstOffset: 1, lastOffset: 20 }]);
      },
      { nodes: 3 },
    ),
);

/** Runs a test on a topic whose records a power cut loses. */
const withUnsynced = (topic: string, test) =>
  World.run(async (world) => {
    await world.prod.admin.createTopic(topic, { partitions: 1, config: UNSYNCED });
    await test(world, clientOf(world.prod));
  });

it("a group that was reset tells its user of a loss, and so does a saved position", () =>
  withUnsynced("jobs", async ({ prod }: World, client) => {
    await prod.write("jobs", numbered(20));
    await prod.admin.alterGroupOffsets("jobs", [{ topic: "jobs", partition: 0, offset: 20 }]);
    const first = client.consumer({ topics: "jobs" });
    await first.ready();
    const saved = first.processedPositions();
    await first.close();
    await prod.cutPower();
    await prod.write("jobs", numbered(30, 100));

    for (const options of [{ group: "jobs", topics: "jobs" }, { partitions: saved }]) {
      await using consumer = client.consumer(options);
      const gaps = [];
      consumer.on("gap", (gap) => gaps.push(gap));
      const seen = [];
      for await (const record of consumer.records({ until: "end" })) {
        seen.push(record.text());
      }
      expect(seen).toEqual(numbered(30, 100));
      expect(gaps).toMatchObject([{ reason: "truncated", fromOffset: 20, toOffset: 0 }]);
    }
  }));

it("finishing letters that were lost meanwhile leaves the new ones open", () =>
  withUnsynced("dead", async ({ prod }: World, client) => {
    await prod.write("dead", numbered(3));
    const lost = await client.deadLetters("dead");
    await prod.cutPower();
    await prod.write("dead", numbered(5, 100));
    await lost.finish(lost.open);
    expect((await client.deadLetters("dead")).open).toHaveLength(5);
  }));

it("a reset that finds no leader notices a later loss, and a saved position waits for its leader", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("jobs", {
        partitions: 1,
        replicationFactor: 1,
        config: UNSYNCED,
      });
      const worker = startWorker(world, "first");
      await simulation.sleep(5_000);
      worker.machine.crash();
      await simulation.sleep(50_000);
      await prod.write("jobs", numbered(20));
      const client = clientOf(prod);
      const first = client.consumer({ topics: "jobs" });
      await first.ready();
      const saved = first.processedPositions();
      await first.close();
      const [{ replicas }] = (await prod.admin.describeTopic("jobs")).partitions;
      const leader = prod.host.hosts.find(({ node }) => node?.nodeId === replicas[0]);
      leader.crash({ powerLoss: true, model: "nothing" }, 60_000);
      await simulation.sleep(30_000);
      await prod.admin.alterGroupOffsets("jobs", [{ topic: "jobs", partition: 0, offset: 10 }]);
      const resumed = client.consumer({ partitions: saved });
      void resumed.ready().catch(() => {});
      await simulation.sleep(5_000);
      expect(resumed.processedPositions()).toEqual(saved);
      await resumed.close();
      await simulation.sleep(40_000);

      await prod.write("jobs", numbered(30, 100));
      const { seen } = startWorker(world, "second");
      await simulation.sleep(60_000);
      expect(seen.sort()).toEqual(numbered(30, 100));
    },
    { nodes: 3 },
  ));

it("a reset beyond the end of the log stays, also through a restart", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("jobs", { partitions: 1 });
      const worker = startWorker(world, "first");
      await simulation.sleep(5_000);
      await finishJobs(world, worker);
      await simulation.sleep(50_000);
      await prod.admin.alterGroupOffsets("jobs", [{ topic: "jobs", partition: 0, offset: 25 }]);
      await prod.cutPower();

      await prod.write("jobs", numbered(10, 100));
      const { seen } = startWorker(world, "second");
      await simulation.sleep(60_000);
      expect(seen.sort()).toEqual(numbered(5, 105));
    },
    { nodes: 1 },
  ));

it.each([
  { mode: "queue", consistent: true },
  { mode: "group", consistent: true },
  { mode: "queue", consistent: false },
  { mode: "group", consistent: false },
])(
  "a mirror that has the lost records keeps them and a $mode's position (consistent: $consistent)",
  ({ consistent, mode }) =>
    World.run(
      async (world) => {
        const { prod, simulation } = world;
        let standby: Site;
        await losses["an unclean election"](world, mode, async (_, worker) => {
          standby = await startMirror(world);
          await finishJobs(world, worker);
        });
        await prod.write("jobs", numbered(5, 100));
        await simulation.sleep(30_000);

        await standby.admin.mirrors.promote("jobs", { now: true, consistent });
        expect(valuesOf(await standby.read("jobs"))).toEqual(["kept", ...numbered(20)]);
        const { seen } = startWorker(world, "second", standby, mode);
        await simulation.sleep(60_000);
        expect(seen).toEqual([]);
      },
      { nodes: 3 },
    ),
);

describe("without a loss", () => {
  const copies = {
    async "a restored topic"({ prod }: World) {
      await prod.admin.backups.create();
      await prod.admin.deleteTopic("jobs");
      await prod.admin.restoreTopic("jobs");
      return prod;
    },
    async "a promoted mirror"(world: World, how = {}) {
      const standby = await startMirror(world);
      await standby.admin.mirrors.promote("jobs", how);
      return standby;
    },
    "a mirror at its cut": (world: World) =>
      copies["a promoted mirror"](world, { now: true, consistent: true }),
  };

  /** Writes 5 records, and 10 more in the next leader epoch. */
  async function writeTwoEpochs(world: World) {
    const keyed = numbered(15).map((value) => `${value}=${value}`);
    await world.prod.admin.createTopic("jobs", { partitions: 1 });
    await world.prod.write("jobs", keyed.slice(0, 5));
    await world.prod.cutPower();
    await world.prod.write("jobs", keyed.slice(5));
  }

  it.each(Object.keys(copies))("%s keeps a group's finished records of later epochs", (copy) =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await writeTwoEpochs(world);
      const machine = simulation.node("first");
      void new Millrace({ runtime: machine.runtime(), bootstrap: prod.host.urls })
        .consumer({ group: "jobs", topics: "jobs", from: "earliest" })
        .run((record) => (record.offset === 2 ? new Promise(() => {}) : undefined), {
          concurrency: 8,
          orderBy: "key",
        });
      await simulation.sleep(20_000);
      machine.crash();
      await simulation.sleep(60_000);

      const { seen } = startWorker(world, "second", await copies[copy](world), "group");
      await simulation.sleep(60_000);
      expect(seen).toEqual(["v2"]);
    }),
  );

  it.each(Object.keys(copies))("%s keeps the offset of a tool that commits epoch 0", (copy) =>
    World.run(async (world) => {
      const { admin, client } = world.prod;
      await writeTwoEpochs(world);
      const { topicId } = await admin.describeTopic("jobs");
      await admin.alterGroupOffsets("jobs", [{ topic: "jobs", partition: 0, offset: 1 }]);
      const position = { offset: 15, leaderEpoch: 0, metadata: null, progress: null };
      await client.request("any", "offsetCommit", {
        groupId: "jobs",
        memberId: null,
        partitions: [{ topicId, partition: 0, epoch: -1, ...position }],
      });
      expect(await admin.groupLag("jobs")).toMatchObject([{ lag: 0 }]);

      const site = await copies[copy](world);
      expect(await site.admin.listGroupOffsets("jobs")).toMatchObject([{ offset: 15 }]);
    }),
  );

  it.each(["lacks replicas here", "is in the source's store, which is down"])(
    "cuts go on after the source's restarts, although an idle topic %s",
    (fault) =>
      World.run(async (world) => {
        const { prod, simulation, store } = world;
        const config = {
          "remote.storage.enable": "true",
          "local.retention.ms": "1000",
          "segment.ms": "1000",
        };
        await prod.admin.createTopic("jobs", { partitions: 1 });
        await prod.admin.createTopic("idle", { partitions: 1, config });
        await prod.write("idle", ["i"]);
        await prod.write("jobs", ["a"]);
        const standby = await startMirror(world, {
          nodes: fault === "lacks replicas here" ? 3 : 1,
        });
        // The idle topic gets an epoch without records.
        await prod.cutPower();
        await simulation.sleep(30_000);
        if (fault === "lacks replicas here") {
          await standby.admin.alterConfig(
            { topic: "idle" },
            { set: { "min.insync.replicas": "3" } },
          );
          standby.host.hosts[2].crash({}, 1e9);
          await simulation.sleep(60_000);
        } else {
          await simulation.sleep(700_000);
          store.get = () => Promise.reject(new Error("the store is down"));
        }
        await prod.cutPower();
        await prod.write("jobs", ["b"]);
        await simulation.sleep(90_000);

        prod.retire();
        await standby.admin.alterConfig({ topic: "idle" }, { set: { "min.insync.replicas": "1" } });
        await standby.admin.mirrors.promote("jobs", { now: true, consistent: true });
        expect(valuesOf(await standby.read("jobs"))).toEqual(["a", "b"]);
      }),
  );

  it("a new leader of a mirror keeps the jobs that a worker has finished there", () =>
    World.run(async (world) => {
      const { prod, simulation } = world;
      await prod.admin.createTopic("jobs", { partitions: 1 });
      await finishJobs(world, startWorker(world, "first"));
      await prod.write("jobs", numbered(10, 100));
      const standby = await startMirror(world, { nodes: 3 });
      const worker = startWorker(world, "second", standby);
      await simulation.sleep(30_000);
      worker.machine.crash();
      expect(worker.seen).toHaveLength(10);
      await simulation.sleep(90_000);

      const [{ leaderId, replicas }] = (await standby.admin.describeTopic("jobs")).partitions;
      await standby.admin.alterPartitionReassignments("jobs", [
        { partition: 0, replicas: replicas.filter((id) => id !== leaderId) },
      ]);
      await simulation.sleep(30_000);
      const { seen } = startWorker(world, "third", standby);
      await simulation.sleep(30_000);
      expect(seen).toEqual([]);
    }));
});
