import { describe, expect, it } from "vitest";
import { batchOf, createTopic, produce } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";

const partitionOf = (cluster: SimulatedCluster) =>
  cluster.controller.image.topicsByName.get("t")?.partitions[0];

/** Offsets 0 to 9 in two batches, trimmed at `beforeOffset`. */
async function createTrimmed(cluster: SimulatedCluster, beforeOffset: number): Promise<string> {
  const topicId = await createTopic(await cluster.client(0), "t", { replicationFactor: 1 });
  const client = await cluster.client(partitionOf(cluster)?.leader ?? 0);
  const runtime = cluster.simulation.node("client").runtime();
  await produce(client, topicId, batchOf(runtime, [..."abcde"]));
  await produce(client, topicId, batchOf(runtime, [..."fghij"]));
  const partitions = [{ topicId, partition: 0, beforeOffset }];
  await client.request("deleteRecords", { partitions, timeoutMs: 1000 });
  return topicId;
}

async function addReplicas(cluster: SimulatedCluster): Promise<void> {
  await cluster.controller.submit("alterPartitionReassignments", {
    topics: [
      { name: "t", replicationFactor: -1, partitions: [{ partition: 0, replicas: [0, 1, 2] }] },
    ],
  });
}

async function problemsAt(cluster: SimulatedCluster, nodeId: number): Promise<string[]> {
  const { body } = await (await cluster.client(nodeId)).request("describeCluster", {});
  return body.problems.map(({ message }) => message);
}

describe("new replicas of a trimmed partition", () => {
  it.each([1, 3, 4, 5, 8, 9, 10])("get in sync, and begin at offset %i too", (beforeOffset) =>
    SimulatedCluster.run(async (cluster) => {
      await createTrimmed(cluster, beforeOffset);
      await addReplicas(cluster);
      await cluster.simulation.sleep(2000);
      expect(partitionOf(cluster)?.isr.toSorted()).toEqual([0, 1, 2]);
      for (const { logs } of cluster.nodes.values()) {
        expect(logs.getLog("t", 0)).toMatchObject({
          logStartOffset: beforeOffset,
          logEndOffset: 10,
        });
      }
    }),
  );

  // The leader's responses arrive while the follower is still truncating its log.
  it.each([0, 100, 200, 300, 400, 500, 600, 700, 800])(
    "get in sync on a slow disk, when the connections break after %i ms",
    (delayMs) =>
      SimulatedCluster.run(async (cluster) => {
        const { simulation } = cluster;
        await createTrimmed(cluster, 3);
        simulation.setFaults({ disk: { minLatencyMs: 5, maxLatencyMs: 20 } });
        await addReplicas(cluster);
        await simulation.sleep(delayMs);
        const leader = `node-${partitionOf(cluster)?.leader}`;
        for (const nodeId of cluster.nodes.keys()) {
          simulation.network.reset(leader, `node-${nodeId}`);
        }
        await simulation.sleep(10_000);
        expect(partitionOf(cluster)?.isr.toSorted()).toEqual([0, 1, 2]);
        for (const { logs } of cluster.nodes.values()) {
          expect(logs.getLog("t", 0)).toMatchObject({ logStartOffset: 3, logEndOffset: 10 });
        }
      }),
  );
});

describe("a deletion of records", () => {
  async function replicated(cluster: SimulatedCluster) {
    const topicId = await createTrimmed(cluster, 1);
    await addReplicas(cluster);
    await cluster.simulation.sleep(2000);
    const leaderId = partitionOf(cluster)?.leader ?? 0;
    const client = await cluster.client(leaderId);
    const trim = async (beforeOffset: number) => {
      const partitions = [{ topicId, partition: 0, beforeOffset }];
      const { body } = await client.request("deleteRecords", { partitions, timeoutMs: 20_000 });
      return body.partitions[0];
    };
    return { leaderId, trim };
  }
  const startsOf = (cluster: SimulatedCluster) =>
    Array.from(cluster.nodes.values(), ({ logs }) => logs.getLog("t", 0)?.logStartOffset);

  it("is acknowledged when every in-sync replica has made it, also if repeated", () =>
    SimulatedCluster.run(async (cluster) => {
      const { trim } = await replicated(cluster);
      for (const [beforeOffset, start] of [
        [3, 3],
        [2, 3],
        [10, 10],
      ] as const) {
        expect(await trim(beforeOffset)).toMatchObject({ errorCode: 0, lowWatermark: start });
        expect(startsOf(cluster)).toEqual([start, start, start]);
      }
    }));

  it("does not wait for records that a follower has removed by itself", () =>
    SimulatedCluster.run(async (cluster) => {
      const { trim } = await replicated(cluster);
      for (const { logs } of cluster.nodes.values()) {
        await logs.getLog("t", 0)?.deleteRecordsBefore(7);
      }
      expect(await trim(5)).toMatchObject({ errorCode: 0, lowWatermark: 7 });
    }));

  it("waits for a dead follower only until it is out of sync", () =>
    SimulatedCluster.run(async (cluster) => {
      const { leaderId, trim } = await replicated(cluster);
      await cluster.kill(leaderId === 2 ? 1 : 2);
      expect(await trim(3)).toMatchObject({ errorCode: 0, lowWatermark: 3 });
      expect(partitionOf(cluster)?.isr).toHaveLength(2);
    }));
});

describe("a replica that cannot be filled", () => {
  it("shows with its cause in the health of its broker, and of the cluster on every broker", () =>
    SimulatedCluster.run(async (cluster) => {
      await createTrimmed(cluster, 3);
      const leaderId = partitionOf(cluster)?.leader ?? 0;
      const { disk } = cluster.simulation.node(`node-${leaderId}`);
      disk.flipBit("/data/t-0/00000000000000000000.log", 8 * 70);
      await addReplicas(cluster);
      await cluster.simulation.sleep(8000);
      const followerId = (leaderId + 1) % 3;
      const stall = `replication from broker ${leaderId} \\(t-0\\) .* PARTITION_QUARANTINED`;
      expect(cluster.nodes.get(followerId)?.broker.health().stalls).toContainEqual(
        expect.stringMatching(stall),
      );
      for (const nodeId of [0, 1, 2]) {
        const problems = await problemsAt(cluster, nodeId);
        expect(problems).toContainEqual(expect.stringMatching(`^Broker ${followerId}: ${stall}`));
        expect(problems.join()).not.toContain("nothing to do");
      }

      await cluster.controller.submit("deleteTopics", { names: ["t"], topicIds: [] });
      await cluster.simulation.sleep(2500);
      expect((await problemsAt(cluster, leaderId)).join()).not.toContain("replication");
    }));
});
