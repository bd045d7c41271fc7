import { describe, expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";
import { strandedReplicas } from "./former-disks.js";

function restart(cluster, nodeId, options) {
  cluster.fence(nodeId);
  cluster.register(nodeId, options);
}

describe("a removed broker", () => {
  function withoutBroker2() {
    const cluster = TestCluster.of(3);
    cluster.fence(2);
    cluster.run("unregisterBroker", { nodeId: 2 });
    return cluster;
  }

  it("keeps its id from the next node that joins, and may return with it", () => {
    const cluster = withoutBroker2();
    cluster.register(-1, { disk: 1500 });
    expect([...cluster.image.brokers.keys()]).toEqual([0, 1, 3]);
    cluster.register(2);
    restart(cluster, 2, { disk: 1 });
    restart(cluster, 2);
    expect(cluster.image.brokers.get(2).isFenced).toBe(false);
  });

  it("cannot displace a stopped node that was given its id", () => {
    const cluster = withoutBroker2();
    cluster.register(2, { disk: 1 });
    expect(() => restart(cluster, 2)).toThrow("DUPLICATE_BROKER_REGISTRATION");
    cluster.register(2, { disk: 1 });
  });
});

describe("a broker that started on another directory", () => {
  function stranded() {
    const cluster = TestCluster.of(3);
    cluster.create("t", { partitions: 3, replicas: 1 });
    restart(cluster, 2, { disk: 1 });
    expect(cluster.partition("t", 2).leader).toBe(-1);
    return cluster;
  }

  it("leads again on its own one, and on no other", () => {
    const cluster = stranded();
    restart(cluster, 2, { disk: 2 });
    expect(cluster.partition("t", 2).leader).toBe(-1);
    restart(cluster, 2);
    expect(cluster.partition("t", 2)).toMatchObject({ leader: 2, isr: [2] });
    restart(cluster, 2);
    expect(strandedReplicas.ids(cluster.image)).toEqual([]);
  });

  it("does not lead with its former records after another replica has led", () => {
    const cluster = stranded();
    cluster.run("electLeaders", { electionType: "unclean", topics: null });
    restart(cluster, 2);
    expect(cluster.partition("t", 2).leader).toBe(-1);
    restart(cluster, 2, { disk: 1 });
    expect(cluster.partition("t", 2).leader).toBe(2);
  });

  it("does not lead if the log is missing from its own one", () => {
    const cluster = stranded();
    const own = { ...TestCluster.of(3).image.brokers.get(2) };
    cluster.fence(2);
    const missingLogs = [{ topicId: cluster.partition("t").topicId, partitions: [2] }];
    cluster.run("registerBroker", { ...own, missingLogs });
    expect(cluster.partition("t", 2).leader).toBe(-1);
  });
});
