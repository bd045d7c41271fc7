// A cluster that grows replicates its topics.

import { restoredReplicas, topicConfig } from "@millrace/controller";
import { expect, it } from "vitest";
import { World } from "../backups/world.js";
import { ModelCluster } from "./model-cluster.js";

const GIB = 2 ** 30;
const countsOf = ({ image }, name) =>
  image.topicsByName.get(name).partitions.map(({ replicas }) => replicas.length);
const resize = (cluster, name, replicationFactor) =>
  cluster.run("alterPartitionReassignments", {
    topics: [{ name, replicationFactor, partitions: [] }],
  });

it("gives the default to the topics for which no user has chosen a number", async () => {
  const cluster = new ModelCluster().add(1).create("plain", 2, -1).create("chosen", 1, 1);
  cluster.create("altered", 1, -1);
  resize(cluster, "altered", 1);
  await cluster.add(1).rest();
  expect(countsOf(cluster, "plain")).toEqual([1, 1]);
  await cluster.add(2).rest();
  expect(["plain", "chosen", "altered"].map((it) => countsOf(cluster, it))).toEqual([
    [3, 3],
    [1],
    [1],
  ]);
  expect(topicConfig(cluster.image, "plain").get("min.insync.replicas")).toBe("2");
  cluster.set("default.replication.factor", 4);
  await cluster.rest();
  expect(countsOf(cluster, "plain")).toEqual([4, 4]);
});

it("keeps to the balancer's limits of moves and of disks", async () => {
  const cluster = new ModelCluster().add(1).create("t", 20, -1).create("large", 1, -1).add(2);
  cluster.sizes.set("large", 80 * GIB);
  cluster.capacities.set(1, 100 * GIB).set(2, 100 * GIB);
  cluster.isCopying = false;
  await cluster.rest();
  expect((await cluster.balancer.describe()).runningCount).toBe(2);
  cluster.isCopying = true;
  await cluster.rest();
  expect(countsOf(cluster, "t")).toEqual(Array(20).fill(3));
  expect(countsOf(cluster, "large")).toEqual([1]);
});

/** Returns a cluster with the topics a and b, as release 0.10.0 has stored them. */
function upgraded(brokers, replicationFactor) {
  const cluster = new ModelCluster().add(brokers);
  cluster.create("a", 1, replicationFactor).create("b", 1, replicationFactor);
  for (const key of cluster.image.configs.keys()) {
    if (key.includes("wanted-replicas:")) {
      cluster.image.configs.delete(key);
    }
  }
  return cluster;
}

it("moves nothing after an upgrade", async () => {
  const cluster = upgraded(1, -1).add(2);
  await cluster.rest();
  expect([countsOf(cluster, "a"), countsOf(cluster, "b")]).toEqual([[1], [1]]);
});

it("restores the stored number, or else the number of replicas", () =>
  World.run(
    async (world) => {
      const { admin } = world.prod;
      await admin.createTopics([{ name: "plain" }, { name: "two", replicationFactor: 2 }]);
      await admin.backups.create();
      await admin.restoreTopic("plain", { as: "copy" });
      await admin.backups.create();
      const { site } = await world.restore({ nodes: 3 });
      const counts = () =>
        Promise.all(
          ["plain", "two", "copy"].map(
            async (name) => (await site.admin.describeTopic(name)).replicationFactor,
          ),
        );
      await site.admin.alterConfig("cluster", { set: { "balancer.settle.ms": 1_000 } });
      await world.simulation.sleep(30_000);
      expect(await counts()).toEqual([3, 2, 3]);
      const old = upgraded(3, 2).image;
      expect(restoredReplicas(old, old.topicsByName.get("a"))).toBe(2);
    },
    { nodes: 3 },
  ));
