import { describe, expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";
import { clusterProblems } from "./cluster-health.js";

const problemsOf = (cluster: TestCluster): string[] =>
  clusterProblems(cluster.image).map(({ severity, message }) => `${severity}: ${message}`);

describe("what is wrong with a cluster", () => {
  it("is nothing while all replicas are in sync, and on a node that is alone", () => {
    const alone = TestCluster.of(1);
    alone.create("t", { partitions: 3 });
    expect(problemsOf(alone)).toEqual([]);
    const cluster = TestCluster.of(3);
    cluster.create("t", { partitions: 3 });
    expect(problemsOf(cluster)).toEqual([]);
  });

  it("prints one command for the topics whose single replica no user has chosen", () => {
    const cluster = TestCluster.of(1);
    cluster.create("chosen", { replicas: 1 });
    cluster.create("a");
    cluster.create("b");
    cluster.register(1);
    cluster.register(2);
    expect(problemsOf(cluster).join()).toContain(
      "millrace topics alter a b --replication-factor 3",
    );
  });

  it("names the broker that is down, and what that costs", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { partitions: 4 });
    cluster.fence(2);
    expect(problemsOf(cluster)).toEqual([
      "warning: Broker 2 (ws://node-2:9092) is down, so 4 partitions have one replica less: start it again, or add a host that can take its replicas.",
    ]);
    cluster.fence(1);
    expect(problemsOf(cluster)[0]).toBe(
      "error: 4 partitions take no records with acks=all, and show only those that were confirmed before, because too few replicas are in sync (t-0, t-1, t-2, ...): start broker 1 or 2.",
    );
    cluster.heartbeat(1, 2);
    cluster.endFaults(1, 2);
    expect(problemsOf(cluster)).toEqual([
      "error: 4 partitions take no records with acks=all, and show only those that were confirmed before, because too few replicas are in sync (t-0, t-1, t-2, ...): brokers 1 and 2 must catch up first.",
      "warning: Replicas of 4 partitions are catching up on brokers 1 and 2 (t-0, t-1, t-2, ...): wait; if it does not end, check that broker's disk and log, and whether the leader's copy is damaged (millrace topics describe t).",
    ]);
  });

  it("names the broker whose disk is full, and whether others lead in its place", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t");
    for (const nodeId of [0, 1, 2]) {
      cluster.run("setFault", { ...cluster.incarnation(nodeId), isDiskFull: true });
      if (nodeId === 0) {
        expect(problemsOf(cluster)).toEqual([
          "warning: The disk of broker 0 (ws://node-0:9092) is full, and others lead in its place: free space there, or give it a larger disk. It recovers automatically.",
        ]);
      }
    }
    expect(problemsOf(cluster).filter((problem) => problem.startsWith("error"))).toEqual([
      expect.stringMatching(/full.*\(t-0\)/),
    ]);
  });

  it("says what waits for a controller that is gone, and whether it was stopped", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t");
    const outage = { controllerId: 0, nodeId: 2, voters: [0] };
    expect(clusterProblems(cluster.image, { outage })).toEqual([
      {
        code: "no-controller",
        severity: "error",
        message:
          "Broker 0 (ws://node-0:9092), which alone holds the cluster's metadata, does not answer broker 2: start it again on its own disk, or mend the network between the two. Until then 1 partition takes no records with acks=all (t-0), no broker takes over from another, and no topic can be created.",
      },
    ]);
    const { brokerEpoch = -1 } = cluster.image.brokers.get(0) ?? {};
    cluster.run("controlledShutdown", { nodeId: 0, brokerEpoch });
    expect(clusterProblems(cluster.image, { outage })).toEqual([
      {
        code: "no-controller",
        severity: "error",
        message:
          "Broker 0 (ws://node-0:9092), which alone holds the cluster's metadata, was stopped: start it again. Until then no broker takes over from another, and no topic can be created.",
      },
    ]);
  });

  it("speaks of hosts, and advises no command that needs another one", () => {
    const cluster = new TestCluster();
    for (const nodeId of [0, 1, 2]) {
      cluster.register(nodeId, { hostId: "a" });
    }
    cluster.create("t", { partitions: 3 });
    expect(problemsOf(cluster)).toEqual([expect.stringContaining("3 nodes share one host")]);
    expect(clusterProblems(cluster.image, { hasBackups: true })).toEqual([]);
    cluster.fence(2);
    expect(problemsOf(cluster)[0]).toContain("the host must restart broker 2");
    expect(problemsOf(cluster)[1]).toMatch(/without its broker 2.*1 partition has no running/);
    expect(problemsOf(cluster).join()).not.toContain("millrace");
  });

  it("advises no command without a controller, and no drain of a partition's only copy", () => {
    const cluster = TestCluster.of(4);
    cluster.create("t", { partitions: 4 });
    cluster.fence(3);
    expect(problemsOf(cluster).join()).toContain("millrace brokers drain 3");
    const outage = { controllerId: -1, nodeId: 2, voters: [0, 1, 2] };
    expect(JSON.stringify(clusterProblems(cluster.image, { outage }))).not.toContain("millrace");
    cluster.heartbeat(3);
    cluster.create("single", { partitions: 4, replicas: 1 });
    cluster.fence(3);
    expect(problemsOf(cluster).join()).not.toContain("drain");
  });

  it("says how many voters are needed when none of several decides", () => {
    const outage = { controllerId: -1, nodeId: 2, voters: [0, 1, 2] };
    expect(clusterProblems(TestCluster.of(3).image, { outage })).toEqual([
      {
        code: "no-controller",
        severity: "error",
        message:
          "Broker 2 knows of no broker that decides the cluster's metadata: 2 of brokers 0, 1 and 2 must run and reach each other. Until then no broker takes over from another, and no topic can be created.",
      },
    ]);
  });

  it("warns of topics that take no records as soon as one of their brokers stops", () => {
    const cluster = TestCluster.of(3);
    cluster.create("pay", { partitions: 2 });
    expect(problemsOf(cluster)).toEqual([]);
    cluster.run("alterPartitionReassignments", {
      topics: [{ name: "pay", replicationFactor: 2, partitions: [] }],
    });
    expect(problemsOf(cluster)).toEqual([
      "warning: Topic pay takes no records with acks=all as soon as one of its brokers stops, because min.insync.replicas asks for all replicas: add one (millrace topics alter pay --replication-factor 3), or ask for one less (millrace topics alter pay --set min.insync.replicas=1).",
    ]);
    cluster.create("more", { replicas: 3, config: { "min.insync.replicas": "3" } });
    expect(problemsOf(cluster)[0]).toMatch(
      /^warning: 2 topics take no records .* one of their brokers/,
    );
  });

  it("says which broker brings a partition back, or that only an unclean election does", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 1 });
    cluster.run("alterPartitionReassignments", {
      topics: [{ name: "t", replicationFactor: -1, partitions: [{ partition: 0, replicas: [1] }] }],
    });
    expect(problemsOf(cluster)[0]).toBe(
      "notice: Replicas of 1 partition are moving to other brokers (t-0): nothing to do.",
    );
    cluster.alterIsr("t", cluster.partition("t").replicas);
    expect(problemsOf(cluster)).toEqual([
      "notice: Topic t has a single replica, and would be lost with its disk: ask for more (millrace topics alter t --replication-factor 3).",
    ]);
    cluster.fence(1);
    expect(problemsOf(cluster)[0]).toBe(
      "error: 1 partition can be neither read nor written (t-0): start broker 1, which has all that was committed.",
    );
    cluster.register(1, { disk: 1 });
    expect(problemsOf(cluster)[0]).toBe(
      "error: 1 partition can be neither read nor written (t-0), because every complete replica is lost: start broker 1 on its former data directory, which has all that was committed, or let another replica lead and lose what it lacks (millrace partitions elect --unclean).",
    );
  });
});
