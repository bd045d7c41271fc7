// A log has lost records that its queue had finished. New jobs take their offsets, and must run.

import { loadMirrors } from "@millrace/broker/internal";
import { defineQueue, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { asking } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";

await loadMirrors();

/** Starts a worker, and returns its machine and the jobs that it has run. */
function startWorker({ prod, simulation }: World, name: string, site = prod) {
  const machine = simulation.node(name);
  const seen = [];
  void new Millrace({ runtime: machine.runtime(), bootstrap: site.host.urls })
    .consumer({ group: "jobs", topics: "jobs", mode: "queue" })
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

const losses = {
  async "a power cut with flush=os"(world: World) {
    const { prod, simulation } = world;
    const config = { flush: "os", "flush.ms": "600000" };
    await prod.admin.createTopic("jobs", { partitions: 1, config });
    const worker = startWorker(world, "first");
    await simulation.sleep(5_000);
    await finishJobs(world, worker);
    prod.host.hosts[0].crash({ powerLoss: true }, 1_000);
    // The test goes on before the new leader has checked its queues.
    await simulation.sleep(1_500);
  },
  async "an unclean election"(world: World) {
    const { prod, simulation } = world;
    const config = { "min.insync.replicas": "1" };
    await prod.admin.createTopic("jobs", { partitions: 1, replicationFactor: 2, config });
    const [{ replicas }] = (await prod.admin.describeTopic("jobs")).partitions;
    const [leader, follower] = replicas.map((id) =>
      prod.host.hosts.find(({ node }) => node?.nodeId === id),
    );
    const worker = startWorker(world, "first");
    await simulation.sleep(20_000);
    await prod.write("jobs", ["kept"]);
    await prod.until(() => worker.seen.length === 1);
    const followerReturnsAtMs = simulation.nowMs + 100_000;
    follower.crash({}, 100_000);
    await finishJobs(world, worker);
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
  const afterLoss = (test, newJobs = numbered(30, 100)) =>
    World.run(
      async (world) => {
        await losses[loss](world);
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

  it("a restored cluster runs the new jobs", () =>
    afterLoss(
      async (world, newJobs) => {
        await world.prod.write("jobs", newJobs);
        await world.prod.admin.backups.create();
        return startWorker(world, "second", (await world.restore()).site);
      },
      ["new"],
    ));

  it("a restored topic runs the new jobs", () =>
    afterLoss(async (world, newJobs) => {
      const { prod, simulation } = world;
      await prod.write("jobs", newJobs);
      await simulation.sleep(5_000);
      await prod.admin.backups.create();
      await prod.admin.deleteTopic("jobs");
      await prod.admin.restoreTopic("jobs");
      return startWorker(world, "second");
    }));

  it("a promoted mirror runs the new jobs", () =>
    afterLoss(async (world, newJobs) => {
      await world.prod.write("jobs", newJobs);
      const standby = await Site.start(world.simulation, "standby");
      await standby.admin.mirrors.create("jobs", { from: world.prod.address });
      await standby.caughtUp();
      await world.simulation.sleep(10_000);
      await standby.admin.mirrors.promote("jobs");
      return startWorker(world, "second", standby);
    }));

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
      ["new"],
    ));
});

it("a new leader checks an idle queue once, although another one's coordinator is away", () => {
  const reads = new Map<string, number>();
  const changeBroker = asking("queueState", (request) => {
    reads.set(request.groupId, (reads.get(request.groupId) ?? 0) + Number(request.withPages));
    return request;
  });
  return World.run(
    async ({ prod, simulation }) => {
      const { admin } = prod;
      await admin.createTopic("jobs", { partitions: 1 });
      const machine = simulation.node("worker");
      const client = new Millrace({ runtime: machine.runtime(), bootstrap: prod.host.urls });
      for (const group of numbered(12)) {
        void client.consumer({ group, topics: "jobs", mode: "queue" }).run(() => undefined);
      }
      await simulation.sleep(20_000);
      machine.crash();
      const { partitions } = await admin.describeTopic("__consumer_offsets");
      await admin.alterPartitionReassignments(
        "__consumer_offsets",
        partitions.map(({ partition }) => ({ partition, replicas: [2 * (partition % 2)] })),
      );
      await simulation.sleep(90_000);
      prod.host.hosts.find(({ node }) => node?.nodeId === 0).crash({}, 1e9);
      await simulation.sleep(30_000);
      await admin.alterPartitionReassignments("jobs", [{ partition: 0, replicas: [2] }]);
      await simulation.sleep(30_000);
      reads.clear();
      // Broker 1 is no coordinator, so all its reads are requests.
      await admin.alterPartitionReassignments("jobs", [{ partition: 0, replicas: [1] }]);
      await simulation.sleep(120_000);
      expect(new Set(reads.values())).toEqual(new Set([1]));
    },
    { nodes: 3, planted: { changeBroker } },
  );
});
