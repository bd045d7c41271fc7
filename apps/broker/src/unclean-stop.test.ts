import { parseBrokerConfig } from "@millrace/broker";
import { ClusterClient } from "@millrace/client-core";
import { RecordBatchBuilder } from "@millrace/protocol";
import { type ServerRuntime, silentLogger } from "@millrace/runtime";
import { type SimNode, Simulation } from "@millrace/simulation";
import { CLEAN_SHUTDOWN_FILE, LogManager } from "@millrace/storage";
import { expect, it } from "vitest";
import { startNode } from "./node.js";
import type { NodeConfig } from "./node-config.js";

const names = ["a", "b", "c"];
const config: NodeConfig = {
  host: "0.0.0.0",
  port: 9092,
  dataDirectory: "/data",
  clusterSecret: "a-secret-of-many-characters",
  join: names.map((name) => `ws://${name}:9092`),
  broker: parseBrokerConfig(),
  topics: [{ name: "t", partitions: 1, replicationFactor: 3, config: { flush: "os" } }],
  softwareVersion: "1.2.3",
};

const start = (machine: SimNode, signal?: AbortSignal) =>
  startNode({ runtime: machine.runtime(), config, signal });

/** Appends one record, and waits for all replicas. */
async function append(runtime: ServerRuntime) {
  const client = new ClusterClient({ runtime, bootstrap: config.join });
  const topic = await client.metadata.topic("t");
  const nodeId = topic.partitions[0].leaderId;
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value: "x".repeat(20_000), timestamp: runtime.clock.nowMs() });
  const batch = builder.build({ compute: runtime.compute });
  const partitions = [{ topicId: topic.topicId, partition: 0, recordsLength: batch.length }];
  const request = { acks: -1, timeoutMs: 5000, partitions };
  const { body } = await client.request({ nodeId }, "produce", request, { records: [batch] });
  await client.close();
  return { leader: nodeId, ...body.partitions[0] };
}

const interludes = {
  // Alone, it waits for a quorum until the operator stops it.
  "its next start is interrupted": async (machine: SimNode, simulation: Simulation) => {
    const operator = new AbortController();
    const interrupted = expect(start(machine, operator.signal)).rejects.toThrow();
    await simulation.sleep(5000);
    operator.abort();
    await interrupted;
  },
  "a program opens and closes its logs": async (machine: SimNode) => {
    const logs = await LogManager.open({ runtime: machine.runtime(), path: "/data" });
    await logs.close();
  },
};

it.each(Object.keys(interludes).flatMap((interlude) => [1, 2].map((seed) => [interlude, seed])))(
  "flush=os survives the leader's power cut, though %s (seed %i)",
  async (interlude, seed) => {
    const simulation = new Simulation({ seed });
    const machines = names.map((name) => simulation.node(name));
    const client = simulation.node("client").runtime();
    const startAll = async (group: SimNode[]) => {
      const nodes = await Promise.all(group.map((machine) => start(machine)));
      await simulation.sleep(20_000);
      return nodes;
    };
    await simulation.run(async () => {
      const before = await startAll(machines);
      const { leader: leaderId } = await append(client);
      const leader = machines[before.findIndex(({ nodeId }) => nodeId === leaderId)];
      const [absent, follower] = before.filter(({ nodeId }) => nodeId !== leaderId);
      // Without a quorum, no controller will replace the leader.
      await absent.stop();
      await simulation.sleep(5000);
      expect(await append(client)).toMatchObject({ errorCode: 0, baseOffset: 1 });
      leader.crash({ powerLoss: true });
      await follower.stop();

      await interludes[interlude](leader, simulation);
      leader.crash();

      const last = machines[before.indexOf(follower)];
      const after = [
        ...(await startAll(machines.filter((machine) => machine !== last))),
        ...(await startAll([last])),
      ];
      expect(await append(client)).toMatchObject({ errorCode: 0, baseOffset: 2 });
      for (const node of after) {
        await node.stop();
      }
      expect(leader.disk.paths()).toContain(`/data/${CLEAN_SHUTDOWN_FILE}`);
    });
  },
);

/** Starts three brokers, and collects their warnings. */
async function watchedCluster(simulation: Simulation, topic: Record<string, string>) {
  const warnings = [];
  const logger = {
    ...silentLogger,
    warn: (fields, message) => warnings.push({ ...fields, message }),
    child: () => logger,
  };
  const topics = [{ ...config.topics[0], config: topic }];
  const startAll = async (group: SimNode[]) => {
    const nodes = await Promise.all(
      group.map((machine) =>
        startNode({ runtime: { ...machine.runtime(), logger }, config: { ...config, topics } }),
      ),
    );
    await simulation.sleep(20_000);
    return nodes;
  };
  const machines = names.map((name) => simulation.node(name));
  const nodes = await startAll(machines);
  const client = simulation.node("client").runtime();
  const state = async () => {
    const reader = new ClusterClient({ runtime: client, bootstrap: config.join });
    const [partition] = (await reader.metadata.topic("t")).partitions;
    await reader.close();
    return partition;
  };
  const { leaderId } = await state();
  const leader = machines[nodes.findIndex(({ nodeId }) => nodeId === leaderId)];
  const followers = machines.filter((machine) => machine !== leader);
  const warningsOf = (text: string) => warnings.filter(({ message }) => message.includes(text));
  /** The next record follows the acknowledged ones, and the former leader leads all replicas. */
  const expectWhole = async (count: number) => {
    expect(await append(client)).toMatchObject({ errorCode: 0, baseOffset: count });
    expect(await state()).toMatchObject({ leaderId, isr: { length: 3 } });
    expect([...warningsOf("are lost"), ...warningsOf("unclean leader")]).toEqual([]);
  };
  return { client, expectWhole, followers, leader, leaderId, startAll, state, warningsOf };
}

const segmentOf = ({ disk }: SimNode) => disk.peek("/data/t-0/00000000000000000000.log");
const hasSameSegment = (one: SimNode, other: SimNode) =>
  Buffer.compare(segmentOf(one), segmentOf(other)) === 0;

it.each([1, 2, 3])(
  "flush=os survives a crash of all, though the last to return lost power (seed %i)",
  async (seed) => {
    const simulation = new Simulation({ seed });
    await simulation.run(async () => {
      const cluster = await watchedCluster(simulation, { flush: "os" });
      const { client, followers, leader, leaderId, startAll, warningsOf } = cluster;
      for (let count = 0; count < 5; count++) {
        await append(client);
      }
      for (const machine of [leader, ...followers]) {
        machine.crash({ powerLoss: machine === leader, model: "nothing" });
      }
      await startAll(followers);
      expect(warningsOf("may lack acknowledged records")).toEqual([]);
      expect(hasSameSegment(leader, followers[0])).toBe(false);
      await startAll([leader]);
      await cluster.expectWhole(5);
      expect(hasSameSegment(leader, followers[0])).toBe(true);
      // The controller cannot know that the others kept their power.
      expect(warningsOf("may lack acknowledged records")).toMatchObject([
        { nodeId: leaderId, partitionCount: 1, partitions: ["t-0"] },
      ]);
    });
  },
);

/** The brokers that crash, in the groups in which they return. `old` starts on the old copy. */
const returns = {
  "all at once": (old, one, other) => [[old, one, other]],
  first: (old, one, other) => [[old, one], [other]],
  last: (old, one, other) => [[one, other], [old]],
  "beside a broker that has kept running": (old, one) => [[old], [one]],
};

it.each(
  Object.keys(returns).flatMap((order) =>
    ["sync", "os"].flatMap((flush) => [0, 1].map((kept) => ({ order, flush, kept }))),
  ),
)(
  "flush=$flush survives a leader that returns $order, on an old copy with $kept records",
  async ({ order, flush, kept }) => {
    const simulation = new Simulation({ seed: 1 + kept });
    await simulation.run(async () => {
      const cluster = await watchedCluster(simulation, { flush });
      const { client, followers, leader, startAll } = cluster;
      if (kept > 0) {
        await append(client);
      }
      await simulation.sleep(10_000);
      const copy = leader.disk.snapshot();
      await append(client);
      await append(client);
      await simulation.sleep(20_000);
      const groups = returns[order](leader, ...followers);
      for (const machine of groups.flat()) {
        machine.crash();
      }
      leader.disk.restore(copy);
      for (const group of groups) {
        await startAll(group);
      }
      await cluster.expectWhole(kept + 2);
    });
  },
);

/** Removes the partition's directory from a broker that is down. Its next start quarantines the log. */
async function removeLog(machine: SimNode): Promise<void> {
  await machine.runtime().fileSystem.removeDirectory("/data/t-0");
  machine.disk.syncAll();
  machine.crash();
}

/** Appends records before and after a checkpoint, so that a damaged log ends too early. */
async function appendAroundCheckpoint(simulation: Simulation, client: ServerRuntime) {
  await append(client);
  await simulation.sleep(10_000);
  await append(client);
}

it.each([
  { victim: "leader", order: "all at once", flush: "sync" },
  { victim: "follower", order: "all at once", flush: "sync" },
  { victim: "follower", order: "first", flush: "sync" },
  { victim: "leader", order: "last", flush: "os" },
])(
  "flush=$flush survives a crash of all, and a $victim that returns $order with a damaged log",
  async ({ flush, order, victim }) => {
    const simulation = new Simulation({ seed: 1 });
    await simulation.run(async () => {
      const cluster = await watchedCluster(simulation, { flush });
      const { client, followers, leader, startAll } = cluster;
      await appendAroundCheckpoint(simulation, client);
      const machines = victim === "leader" ? [leader, ...followers] : [...followers, leader];
      for (const machine of machines) {
        machine.crash();
      }
      await removeLog(machines[0]);
      for (const group of returns[order](...machines)) {
        await startAll(group);
      }
      await cluster.expectWhole(2);
    });
  },
);

it("a replica keeps its records beside two damaged ones, and wins an unclean election", async () => {
  const simulation = new Simulation({ seed: 1 });
  await simulation.run(async () => {
    const cluster = await watchedCluster(simulation, {});
    const { client, followers, leader, startAll, warningsOf } = cluster;
    const [outOfSync, inSync] = followers;
    await appendAroundCheckpoint(simulation, client);
    outOfSync.crash();
    await simulation.sleep(1000);
    expect((await cluster.state()).isr).toHaveLength(2);
    const kept = segmentOf(outOfSync);
    leader.crash();
    inSync.crash();
    await removeLog(leader);
    await removeLog(inSync);
    const [, { nodeId: intactId }] = await startAll([inSync, outOfSync]);
    const [damagedLeader] = await startAll([leader]);
    expect(await cluster.state()).toMatchObject({ leaderId: cluster.leaderId, isr: { length: 1 } });
    expect(Buffer.compare(segmentOf(outOfSync), kept)).toBe(0);
    expect(warningsOf("keeps failing").at(-1)?.cause).toContain("the leader's log is damaged");

    await damagedLeader.stop();
    await simulation.sleep(10_000);
    const operator = new ClusterClient({ runtime: client, bootstrap: config.join });
    const election = { electionType: "unclean", topics: null, timeoutMs: 5000 };
    await operator.request({ nodeId: intactId }, "electLeaders", election);
    await operator.close();
    await simulation.sleep(10_000);
    expect(await append(client)).toMatchObject({ leader: intactId, errorCode: 0, baseOffset: 2 });
    expect(warningsOf("unclean leader election")).toMatchObject([{ topic: "t", partition: 0 }]);
  });
});

it("names the lost offsets after two brokers have started on old copies", async () => {
  const simulation = new Simulation({ seed: 1 });
  await simulation.run(async () => {
    const { client, followers, leader, startAll, warningsOf } = await watchedCluster(
      simulation,
      {},
    );
    const [intact, other] = followers;
    await append(client);
    await simulation.sleep(10_000);
    const copies = new Map([leader, other].map((machine) => [machine, machine.disk.snapshot()]));
    await append(client);
    await append(client);
    await simulation.sleep(20_000);
    intact.crash();
    for (const [machine, copy] of copies) {
      machine.crash();
      machine.disk.restore(copy);
    }
    await startAll([leader, other]);
    await startAll([intact]);
    expect(warningsOf("committed records")).toMatchObject([
      { topic: "t", partition: 0, firstOffset: 1, lastOffset: 2 },
    ]);
  });
});
