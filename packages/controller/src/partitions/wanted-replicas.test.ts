import { expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";
import { growthLimits, storedReplicas } from "./wanted-replicas.js";

it("ends a topic's growth when an operator takes a replica away", () => {
  const cluster = TestCluster.of(3);
  cluster.create("t");
  const { leader, topicId } = cluster.partition("t");
  expect(growthLimits(cluster.image)(topicId)).toBe(3);
  const partitions = [{ partition: 0, replicas: [leader] }];
  cluster.run("alterPartitionReassignments", {
    topics: [{ name: "t", replicationFactor: -1, partitions }],
  });
  expect(growthLimits(cluster.image)(topicId)).toBe(0);
});

it("forgets the number of a deleted topic", () => {
  const cluster = TestCluster.of(3);
  cluster.create("t", { replicas: 2 });
  const { topicId } = cluster.partition("t");
  expect(storedReplicas(cluster.image, topicId)).toBe(2);
  cluster.run("deleteTopics", { names: ["t"], topicIds: [] });
  expect(storedReplicas(cluster.image, topicId)).toBeUndefined();
});
