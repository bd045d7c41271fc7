import { describe, expect, it } from "vitest";
import { METADATA_VERSION_FEATURE } from "../image/metadata-version.js";
import { TestCluster } from "../test-support/cluster.js";
import { clusterProblems } from "./cluster-health.js";
import { stopObstacles } from "./stop-obstacles.js";

function clusterOf(brokers: number, voters: number[]) {
  const cluster = TestCluster.of(brokers);
  cluster.image.features.set(METADATA_VERSION_FEATURE, 3);
  cluster.image.voters = voters.map((nodeId) => cluster.image.brokers.get(nodeId));
  return cluster;
}

const codes = ({ image }, goal, ...nodeIds) =>
  stopObstacles(image, { goal, nodeIds, controllerId: 0 }).map(({ code }) => code);

const reassign = (cluster, replicas) =>
  cluster.run("alterPartitionReassignments", {
    topics: [{ name: "t", replicationFactor: -1, partitions: [{ partition: 0, replicas }] }],
  });

describe("a stop", () => {
  it("is safe for one of three brokers, unless another one is missing", () => {
    const cluster = clusterOf(3, [0, 1, 2]);
    cluster.create("t", { replicas: 3 });
    expect(codes(cluster, "stop", 1)).toEqual([]);
    expect(codes(cluster, "stop", 1, 2)).toEqual(["below-minimum", "quorum"]);
    cluster.fence(2);
    expect(codes(cluster, "stop", 2)).toEqual([]);
    expect(codes(cluster, "stop", 1)).toEqual(["below-minimum", "quorum"]);
    cluster.heartbeat(2);
    expect(codes(cluster, "stop", 1)).toEqual(["below-minimum"]);
    cluster.alterIsr("t", [0, 1, 2]);
    expect(codes(cluster, "stop", 1)).toEqual([]);
  });

  it("is not safe for the only copy, the only vote, or the target of a move", () => {
    const cluster = clusterOf(2, [0]);
    cluster.create("t", { replicas: 1 });
    expect(codes(cluster, "stop", 0)).toEqual(["offline", "quorum"]);
    expect(codes(cluster, "stop", 1)).toEqual([]);
    reassign(cluster, [1]);
    expect(codes(cluster, "stop", 1)).toEqual(["moves"]);
  });

  it("is not safe for the only copy of a coordinator's state", () => {
    const cluster = clusterOf(3, [0, 1, 2]);
    const topic = { name: "__state", partitions: 1, replicationFactor: 1, config: {} };
    cluster.run("createTopics", { topics: [{ ...topic, isInternal: true }], validateOnly: false });
    expect(codes(cluster, "stop", cluster.partition("__state").leader)).toEqual(["coordinators"]);
  });
});

it("a removal is safe once the replicas and the vote have left", () => {
  const cluster = clusterOf(2, [0]);
  cluster.create("t", { replicas: 1 });
  expect(codes(cluster, "remove", 0)).toEqual(["not-drained", "voter"]);
  cluster.run("drainBroker", { nodeId: 0, isDraining: true });
  expect(codes(cluster, "remove", 0)).toEqual(["replicas", "voter"]);
  reassign(cluster, null);
  expect(codes(cluster, "remove", 0)).toEqual(["drain-stopped", "voter"]);
  expect(clusterProblems(cluster.image)).toMatchObject([{ severity: "notice" }]);
  cluster.run("drainBroker", { nodeId: 0, isDraining: true });
  cluster.alterIsr("t", [0, 1]);
  expect(codes(cluster, "remove", 0)).toEqual(["voter"]);
  cluster.image.voters = [cluster.image.brokers.get(1)];
  expect(codes(cluster, "remove", 0)).toEqual([]);
});

it("a removal names the stopped broker for which the vote waits", () => {
  const cluster = clusterOf(4, [0, 1, 2]);
  const { brokers } = cluster.image;
  brokers.set(3, { ...brokers.get(3), isFenced: true });
  cluster.run("drainBroker", { nodeId: 1, isDraining: true });
  expect(stopObstacles(cluster.image, { goal: "remove", nodeIds: [1], controllerId: 0 })).toEqual([
    {
      code: "voter",
      message: "Broker 1 votes on the metadata: start broker 3, which takes its vote.",
    },
  ]);
});
