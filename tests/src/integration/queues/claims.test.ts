// The limits of claims, in virtual time. The simulation suite "jobs" covers the routine events.

import { ClusterClient } from "@millrace/client-core";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { QUEUE, SimulatedQueue } from "./simulated-queue.js";

/** Starts a worker on a machine of its own. Each of its jobs runs until the test ends it. */
function startWorker({ simulation, site }: SimulatedQueue, name: string) {
  const machine = simulation.node(name);
  const client = new Millrace({ runtime: machine.runtime(), bootstrap: site.host.urls });
  const runs: { atMs: number; attempt: number; signal: AbortSignal; end(): void }[] = [];
  const handler = (_, { attempt, signal }) =>
    new Promise<void>((end) => void runs.push({ atMs: simulation.nowMs, attempt, signal, end }));
  void client.consumer({ group: QUEUE, topics: "bulk", mode: "queue" }).run(handler);
  return { machine, runs };
}

/** The worker "busy" runs the only job, and "idle" waits for one. */
async function setUp(queue: SimulatedQueue) {
  await queue.send("bulk", 1, [0]);
  const busy = startWorker(queue, "busy");
  await queue.site.until(() => busy.runs.length === 1);
  const idle = startWorker(queue, "idle");
  await queue.simulation.sleep(3_000);
  return { busy, idle };
}

async function restart({ site }: SimulatedQueue) {
  const [host] = site.host.hosts;
  host.crash({}, 500);
  await site.until(() => host.isServing);
}

it("gives a killed worker's job to another one after the grace period", () =>
  SimulatedQueue.run({}, async (queue) => {
    const { busy, idle } = await setUp(queue);
    const killedAtMs = queue.simulation.nowMs;
    busy.machine.crash();
    await queue.site.until(() => idle.runs.length === 1);
    expect(idle.runs[0].atMs - killedAtMs).toBeLessThan(2_500);
    expect(idle.runs[0].attempt).toBe(2);
  }));

it("waits only a few seconds for a worker that died with its broker", () =>
  SimulatedQueue.run({}, async (queue) => {
    const { busy, idle } = await setUp(queue);
    busy.machine.crash();
    await restart(queue);
    const servingAtMs = queue.simulation.nowMs;
    await queue.site.until(() => idle.runs.length === 1);
    expect(idle.runs[0].atMs - servingAtMs).toBeLessThan(5_500);
  }));

it("hands out jobs as soon as all workers have claimed theirs", () =>
  SimulatedQueue.run({}, async (queue) => {
    const { busy, idle } = await setUp(queue);
    await restart(queue);
    const servingAtMs = queue.simulation.nowMs;
    await queue.send("bulk", 1, [0]);
    await queue.site.until(() => idle.runs.length === 1);
    expect(idle.runs[0].atMs - servingAtMs).toBeLessThan(2_500);
    await queue.simulation.sleep(60_000);
    expect([busy.runs.length, idle.runs.length, busy.runs[0].signal.aborted]).toEqual([
      1,
      1,
      false,
    ]);
  }));

it("aborts the run of a worker that comes back too late", () =>
  SimulatedQueue.run({}, async (queue) => {
    const { busy, idle } = await setUp(queue);
    const { network } = queue.simulation;
    network.isolate(busy.machine);
    await restart(queue);
    await queue.site.until(() => idle.runs.length === 1);
    network.heal();
    await queue.simulation.sleep(10_000);
    expect([busy.runs[0].signal.aborted, idle.runs[0].signal.aborted]).toEqual([true, false]);
  }));

it("counts the first complete run, although a new leader has handed the job out again", () =>
  SimulatedQueue.run({}, async (queue) => {
    const { busy, idle } = await setUp(queue);
    const { network } = queue.simulation;
    network.isolate(busy.machine);
    await restart(queue);
    await queue.site.until(() => idle.runs.length === 1);
    busy.runs[0].end();
    network.heal();
    await queue.site.until(() => idle.runs[0].signal.aborted);
    const job = { topic: "bulk", partition: 0, offset: 0 };
    expect((await queue.site.admin.queues.job(QUEUE, job)).state).toBe("done");
  }));

it("refuses the claim of another record at the same offset, and of one that does not exist", () =>
  SimulatedQueue.run({}, async (queue) => {
    const { simulation, site } = queue;
    await setUp(queue);
    await site.admin.queues.pause(QUEUE);
    await queue.send("bulk", 1, [0]);
    await restart(queue);
    const runtime = simulation.node("late").runtime();
    const client = new ClusterClient({ runtime, bootstrap: site.host.urls });
    const { partitions, topicId } = await site.admin.describeTopic("bulk");
    const accept = async (offset: number, leaderEpoch: number) => {
      const records = [
        { offset, attempt: 1, action: 1, delayMs: 0, isComplete: true, leaderEpoch },
      ];
      const request = { groupId: QUEUE, memberId: "late", endsFetch: false, isLeaving: false };
      const { body } = await client.request(
        { nodeId: partitions[0].leaderId },
        "queueAcknowledge",
        {
          ...request,
          partitions: [{ topicId, partition: 0, records }],
        },
      );
      return body.partitions[0];
    };
    await simulation.sleep(5_000);
    expect(await accept(1, 99)).toMatchObject({ errorCode: 0, lost: [1] });
    expect(await accept(2, 0)).toMatchObject({ errorCode: 0, lost: [2] });
    expect(await accept(1, 0)).toMatchObject({ errorCode: 0, lost: [] });
  }));

it("finishes the jobs of other partitions while a new leader waits for the former lease", () =>
  SimulatedQueue.run({ nodes: 3 }, async (queue) => {
    const { simulation, site } = queue;
    const { admin } = site;
    void queue.work();
    await queue.send("bulk", 1);
    await simulation.sleep(3_000);
    const { replicas } = (await admin.describeTopic("bulk")).partitions[1];
    await admin.alterPartitionReassignments("bulk", [{ partition: 0, replicas }]);
    await admin.electLeaders("preferred");
    const { partitions } = await admin.describeTopic("bulk");
    expect(partitions[0].leaderId).toBe(partitions[1].leaderId);
    await queue.send("bulk", 1, [0]);
    await site.until(() => queue.starts.length === 4);
    await queue.send("bulk", 1, [1]);
    await site.until(() => queue.starts.length === 5);
    await simulation.sleep(500);
    const job = await admin.queues.job(QUEUE, { topic: "bulk", partition: 1, offset: 1 });
    expect(job.state).toBe("done");
  }));
