import type { PartitionImage } from "@millrace/controller";
import { describe, expect, it } from "vitest";
import {
  batchOf,
  createTopic,
  fetchRequest,
  offsetsOf,
  produce,
  wanted,
} from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";

const three = { replicationFactor: 3, config: { "min.insync.replicas": "2" } };

const batch = (cluster: SimulatedCluster, value: string): Uint8Array =>
  batchOf(cluster.simulation.node("client").runtime(), [value]);

function partitionOf(cluster: SimulatedCluster, topicId: string): PartitionImage {
  const [partition] = cluster.controller.image.topicsById.get(topicId)?.partitions ?? [];
  if (partition === undefined) {
    throw new Error("no such topic");
  }
  return partition;
}

const send = async (cluster: SimulatedCluster, topicId: string, value: string) => {
  const client = await cluster.client(partitionOf(cluster, topicId).leader);
  return await produce(client, topicId, batch(cluster, value));
};

const read = async (cluster: SimulatedCluster, topicId: string) => {
  const client = await cluster.client(partitionOf(cluster, topicId).leader);
  const { body, records } = await client.request("fetch", fetchRequest([wanted(topicId)]));
  return { answer: body.partitions[0], offsets: offsetsOf(records) };
};

/** A topic that another node than the controller's leads. */
async function createLedElsewhere(cluster: SimulatedCluster): Promise<string> {
  for (let count = 0; ; count++) {
    const topicId = await createTopic(await cluster.client(0), `t${count}`, three);
    if (partitionOf(cluster, topicId).leader !== 0) {
      return topicId;
    }
  }
}

async function until(cluster: SimulatedCluster, isTrue: () => boolean): Promise<void> {
  for (let round = 0; round < 1000 && !isTrue(); round++) {
    await cluster.simulation.sleep(20);
  }
  expect(isTrue()).toBe(true);
}

describe("a topic with three replicas", () => {
  it("acknowledges what all of them have flushed", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      for (const [offset, value] of ["a", "b", "c"].entries()) {
        expect(await send(cluster, topicId, value)).toMatchObject({
          errorCode: 0,
          baseOffset: offset,
          replicas: 3,
          fsynced: true,
        });
        for (const { logs } of cluster.nodes.values()) {
          expect(logs.getLog("t", 0)?.flushedOffset).toBe(offset + 1);
        }
      }
    }));

  it("does so without waiting for a poll to end", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      await send(cluster, topicId, "a");
      const startMs = cluster.simulation.nowMs;
      await send(cluster, topicId, "b");
      expect(cluster.simulation.nowMs - startMs).toBeLessThan(100);
    }));

  it("asks again for other in-sync replicas if the controller never responds", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      const follower = partitionOf(cluster, topicId).leader === 1 ? 2 : 1;
      await cluster.kill(follower);
      const { controller } = cluster;
      const submit = controller.submit.bind(controller);
      let proposals = 0;
      controller.submit = (name, request) =>
        name === "alterPartition" && ++proposals === 1
          ? new Promise(() => {})
          : submit(name, request);
      await cluster.start(follower);
      await until(cluster, () => partitionOf(cluster, topicId).isr.length === 3);
      expect(proposals).toBeGreaterThan(1);
    }));

  it("goes on with another leader when one loses power, and loses nothing", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createLedElsewhere(cluster);
      await send(cluster, topicId, "before");
      const { leader } = partitionOf(cluster, topicId);
      await cluster.kill(leader);
      expect(partitionOf(cluster, topicId).leader).not.toBe(leader);
      expect(await send(cluster, topicId, "after")).toMatchObject({ errorCode: 0, replicas: 2 });
      expect((await read(cluster, topicId)).offsets).toEqual([
        [0, 0],
        [1, 1],
      ]);
      await cluster.start(leader);
      await until(cluster, () => partitionOf(cluster, topicId).isr.length === 3);
      expect(await send(cluster, topicId, "again")).toMatchObject({ replicas: 3 });
    }));

  it("takes no acks=all when too few are in sync, and shows nobody what they lack (Jepsen: Kafka 0.8)", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      await send(cluster, topicId, "a");
      for (const nodeId of [1, 2]) {
        await cluster.kill(nodeId);
      }
      const { leader, isr } = partitionOf(cluster, topicId);
      expect({ leader, isr }).toEqual({ leader: 0, isr: [0] });
      const client = await cluster.client(0);
      const NOT_ENOUGH_REPLICAS = 19;
      expect((await send(cluster, topicId, "b")).errorCode).toBe(NOT_ENOUGH_REPLICAS);
      const alone = await produce(client, topicId, batch(cluster, "c"), { acks: 1 });
      expect(alone).toMatchObject({ errorCode: 0, baseOffset: 1, replicas: 1 });
      expect((await read(cluster, topicId)).offsets).toEqual([[0, 0]]);
      await cluster.start(1);
      await until(cluster, () => partitionOf(cluster, topicId).isr.length === 2);
      expect((await read(cluster, topicId)).offsets.length).toBe(2);
    }));

  it("still shows what was committed after a start without the others, and no more", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      await send(cluster, topicId, "a");
      for (const nodeId of [1, 2]) {
        await cluster.kill(nodeId);
      }
      await produce(await cluster.client(0), topicId, batch(cluster, "b"), { acks: 1 });
      await cluster.simulation.sleep(10_000);
      cluster.simulation.node("node-0").crash({ powerLoss: true });
      await cluster.start(0);
      expect(partitionOf(cluster, topicId)).toMatchObject({ leader: 0, isr: [0] });
      expect((await read(cluster, topicId)).offsets).toEqual([[0, 0]]);
    }));

  it("names the leader to those who ask another node", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      const { leader, leaderEpoch } = partitionOf(cluster, topicId);
      const client = await cluster.client((leader + 1) % 3);
      const currentLeader = { leaderId: leader, leaderEpoch };
      expect(await produce(client, topicId, batch(cluster, "a"))).toMatchObject({ currentLeader });
      const { body } = await client.request("fetch", fetchRequest([wanted(topicId)]));
      expect(body.partitions[0]).toMatchObject(currentLeader);
    }));

  it("fetches a damaged log again from the leader, after the replica has left the others (nats-server#7549)", () =>
    SimulatedCluster.run(async (cluster) => {
      const config = { ...three.config, "segment.bytes": "1024" };
      const topicId = await createTopic(await cluster.client(0), "t", { ...three, config });
      for (let count = 0; count < 20; count++) {
        await send(cluster, topicId, "x".repeat(300));
      }
      const follower = (partitionOf(cluster, topicId).leader + 1) % 3;
      await cluster.nodes.get(follower)?.stop();
      const { disk } = cluster.simulation.node(`node-${follower}`);
      const [first] = disk.paths().filter((path) => /\/t-0\/\d+\.log$/.test(path));
      disk.loseFile(first ?? "");
      const { logs } = await cluster.start(follower);
      expect(logs.getLog("t", 0)?.state).toBe("quarantined");
      await until(cluster, () => logs.getLog("t", 0)?.state === "online");
      await until(cluster, () => partitionOf(cluster, topicId).isr.includes(follower));
      expect(logs.getLog("t", 0)).toMatchObject({ logStartOffset: 0, flushedOffset: 20 });
    }));

  it("hands over when the leader's log is damaged", () =>
    SimulatedCluster.run(async (cluster) => {
      const config = { ...three.config, "segment.bytes": "1024" };
      const topicId = await createTopic(await cluster.client(0), "t", { ...three, config });
      for (let count = 0; count < 20; count++) {
        await send(cluster, topicId, "x".repeat(300));
      }
      const { leader } = partitionOf(cluster, topicId);
      const { disk } = cluster.simulation.node(`node-${leader}`);
      const [first] = disk.paths().filter((path) => /\/t-0\/\d+\.log$/.test(path));
      disk.flipBit(first ?? "", 100);
      const log = cluster.nodes.get(leader)?.logs.getLog("t", 0);
      const client = await cluster.client(leader);
      const late = batch(cluster, "late");
      await expect(log?.offsetForTimestamp(1)).rejects.toThrow("damaged");
      // Worth another try, and soon: the disk failed, or another node leads already.
      const passing = [56, 6];
      const [sent, fetched] = await Promise.all([
        produce(client, topicId, late),
        client.request("fetch", fetchRequest([wanted(topicId)])),
      ]);
      expect(passing).toContain(sent.errorCode);
      expect(passing).toContain(fetched.body.partitions[0]?.errorCode);
      await until(cluster, () => partitionOf(cluster, topicId).leader !== leader);
      await until(cluster, () => partitionOf(cluster, topicId).isr.length === 3);
      expect((await read(cluster, topicId)).offsets[0]).toEqual([0, 0]);
    }));

  it("moves to other nodes, and leaves nothing behind", () =>
    SimulatedCluster.run(async (cluster) => {
      const one = { replicationFactor: 1 };
      const topicId = await createTopic(await cluster.client(0), "t", one);
      await send(cluster, topicId, "a");
      const { leader: from } = partitionOf(cluster, topicId);
      const to = (from + 1) % 3;
      const partitions = [{ partition: 0, replicas: [to] }];
      await cluster.controller.submit("alterPartitionReassignments", {
        topics: [{ name: "t", replicationFactor: -1, partitions }],
      });
      await until(cluster, () => partitionOf(cluster, topicId).leader === to);
      expect(partitionOf(cluster, topicId).replicas).toEqual([to]);
      expect((await read(cluster, topicId)).offsets).toEqual([[0, 0]]);
      await until(cluster, () => cluster.nodes.get(from)?.logs.getLog("t", 0) === undefined);
      expect((await send(cluster, topicId, "b")).baseOffset).toBe(1);
    }));

  it("fetches again what a follower's full disk took back", () =>
    SimulatedCluster.run(async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", three);
      await send(cluster, topicId, "a");
      const follower = (partitionOf(cluster, topicId).leader + 1) % 3;
      const { disk } = cluster.simulation.node(`node-${follower}`);
      const path = "/data/t-0/00000000000000000000.log";
      disk.failNext("write", { code: "STORAGE_FULL", path });
      const startMs = cluster.simulation.nowMs;
      expect(await send(cluster, topicId, "b")).toMatchObject({ errorCode: 0, replicas: 3 });
      expect(cluster.simulation.nowMs - startMs).toBeLessThan(200);
    }));

  it("takes a replica back that caught up on a connection of its own, though nothing more is written", () =>
    SimulatedCluster.run(async (cluster) => {
      // Nodes 1 and 2 fetch from node 0 all the time.
      const client = await cluster.client(0);
      await createTopic(client, "other", three);
      const topicId = await createLedElsewhere(cluster);
      await send(cluster, topicId, "a");
      const { leader } = partitionOf(cluster, topicId);
      const nodeId = 3 - leader;
      const broker = cluster.controller.image.brokers.get(nodeId);
      const incarnation = { nodeId, brokerEpoch: broker?.brokerEpoch ?? -1 };
      await cluster.controller.submit("fenceBroker", incarnation);
      await cluster.kill(leader);
      await cluster.simulation.sleep(1_000);
      await cluster.controller.submit("brokerHeartbeat", { ...incarnation, metadataOffset: 0 });
      await until(cluster, () => partitionOf(cluster, topicId).isr.includes(nodeId));
      expect(await send(cluster, topicId, "b")).toMatchObject({ errorCode: 0, replicas: 2 });
    }));
});
