import { describe, expect, it } from "vitest";
import { batchOf, produce } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";

const MIB = 1024 * 1024;
const RATE = "replica.move.bytes.per.second";

async function set({ controller }: SimulatedCluster, key: string, value: number, name = "") {
  const operations = [{ operation: "set", key, value: String(value) }] as const;
  const resources = [{ type: name === "" ? "cluster" : "broker", name, operations }] as const;
  await controller.submit("alterConfigs", { resources, validateOnly: false });
}

async function topicOn(cluster: SimulatedCluster, name: string, replicas: number[]) {
  const { controller, simulation } = cluster;
  const topics = [{ name, partitions: 1, replicationFactor: -1, config: {}, replicas: [replicas] }];
  const [{ topicId }] = await controller.submit("createTopics", { topics, validateOnly: false });
  await simulation.sleep(500);
  const client = await cluster.client(replicas[0]);
  const batch = batchOf(simulation.node("client").runtime(), ["x".repeat(MIB / 4 - 100)]);
  const state = () => controller.image.topicsById.get(topicId).partitions[0];
  return {
    state,
    async write(mebibytes: number) {
      for (let count = 0; count < 4 * mebibytes; count++) {
        expect((await produce(client, topicId, batch)).errorCode).toBe(0);
      }
    },
    moveTo: (goal: number[] | null) =>
      controller.submit("alterPartitionReassignments", {
        topics: [{ name, replicationFactor: -1, partitions: [{ partition: 0, replicas: goal }] }],
      }),
    async whenInSync() {
      while (state().isr.length < state().replicas.length) {
        await simulation.sleep(20);
      }
    },
  };
}

async function secondsOf({ simulation }: SimulatedCluster, work: () => Promise<unknown>) {
  const startMs = simulation.nowMs;
  await work();
  return (simulation.nowMs - startMs) / 1000;
}

describe("the bandwidth limit of moves", () => {
  it.each([
    { key: RATE, broker: "", from: [0, 0], to: [1, 1] },
    { key: "leader.replication.throttled.rate", broker: "0", from: [0, 0], to: [1, 2] },
    { key: "follower.replication.throttled.rate", broker: "2", from: [0, 1], to: [2, 2] },
  ])("is shared by a broker's moves: $key", ({ broker, from, key, to }) =>
    SimulatedCluster.run(async (cluster) => {
      await set(cluster, key, MIB, broker);
      const topics = [
        await topicOn(cluster, "a", [from[0]]),
        await topicOn(cluster, "b", [from[1]]),
      ];
      await Promise.all(topics.map((topic) => topic.write(4)));
      await Promise.all(topics.map((topic, index) => topic.moveTo([to[index]])));
      const seconds = await secondsOf(cluster, () =>
        Promise.all(topics.map((it) => it.whenInSync())),
      );
      // The first mebibyte does not wait.
      expect(seconds).toBeGreaterThan(6.5);
      expect(seconds).toBeLessThan(9);
    }),
  );

  it("slows neither in-sync replicas nor a returning one, and changes during a move", () =>
    SimulatedCluster.run(async (cluster) => {
      await set(cluster, RATE, 1);
      const moving = await topicOn(cluster, "moving", [0, 1]);
      const staying = await topicOn(cluster, "staying", [0, 2]);
      await moving.write(3);
      await moving.moveTo([0, 1, 2]);
      await cluster.simulation.sleep(1_000);
      expect(await secondsOf(cluster, () => moving.write(2))).toBeLessThan(1);
      expect(await secondsOf(cluster, () => staying.write(2))).toBeLessThan(1);
      await cluster.kill(2);
      await staying.write(3);
      await cluster.start(2);
      expect(await secondsOf(cluster, staying.whenInSync)).toBeLessThan(2);
      expect(moving.state().addingReplicas).toEqual([2]);
      await set(cluster, RATE, 100 * MIB);
      expect(await secondsOf(cluster, moving.whenInSync)).toBeLessThan(2);
      await set(cluster, RATE, 1);
      expect(await secondsOf(cluster, () => moving.write(3))).toBeLessThan(1);
    }));

  it("forgets a cancelled move", () =>
    SimulatedCluster.run(async (cluster) => {
      const throttled = async () => {
        await cluster.simulation.sleep(1_000);
        const text = await cluster.nodes.get(1).broker.metrics(false);
        return /moves_throttled\{direction="received"\} (\d+)/.exec(text)?.[1];
      };
      await set(cluster, RATE, 1);
      const topic = await topicOn(cluster, "t", [0]);
      await topic.write(2);
      await topic.moveTo([1]);
      expect(await throttled()).toBe("1");
      await topic.moveTo(null);
      expect(await throttled()).toBe("0");
    }));
});
