// Who leads, who is in sync, who is eligible: case by case. The model in partition-rules.test.ts holds them against each
// other.

import { describe, expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";

const stateOf = (cluster: TestCluster, name = "t") => {
  const { leader, isr, eligibleLeaderReplicas: eligible } = cluster.partition(name);
  return { leader, isr, eligible };
};

/** A topic on brokers 1, 2 and 3 of four, led by 1. */
function threeReplicas(config: Record<string, string> = {}): TestCluster {
  const cluster = TestCluster.of(4, { isLeaderRebalanceEnabled: false });
  cluster.create("t", { replicas: 3, config });
  cluster.run("alterPartitionReassignments", {
    topics: [
      { name: "t", replicationFactor: -1, partitions: [{ partition: 0, replicas: [1, 2, 3] }] },
    ],
  });
  if (cluster.partition("t").addingReplicas.length > 0) {
    cluster.alterIsr("t", [...cluster.partition("t").replicas]);
  }
  cluster.run("electLeaders", { electionType: "preferred", topics: null });
  return cluster;
}

describe("a broker whose disk is full", () => {
  const report = (cluster: TestCluster, nodeId: number, isDiskFull: boolean): void =>
    void cluster.run("setFault", { ...cluster.incarnation(nodeId), isDiskFull });

  it("leads nothing that another one can lead, and nobody waits for it", () => {
    const cluster = threeReplicas();
    report(cluster, 1, true);
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2, 3], eligible: [] });
    expect(cluster.alterIsr("t", [2, 3, 1])).toBe("INELIGIBLE_REPLICA");
    report(cluster, 1, false);
    expect(cluster.alterIsr("t", [2, 3, 1])).toBe("NONE");
    cluster.run("balanceLeaders", null);
    expect(stateOf(cluster)).toEqual({ leader: 1, isr: [2, 3, 1], eligible: [] });
  });

  it("does not lead again while its disk is being tested", () => {
    const cluster = threeReplicas();
    report(cluster, 1, true);
    report(cluster, 1, false);
    cluster.alterIsr("t", [2, 3, 1]);
    cluster.doubts = { isDiskInDoubt: (nodeId) => nodeId === 1 };
    cluster.run("balanceLeaders", null);
    expect(stateOf(cluster).leader).toBe(2);
  });

  it("stays in sync where it is needed, without leading", () => {
    const cluster = threeReplicas();
    cluster.fence(3);
    report(cluster, 1, true);
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [1, 2], eligible: [] });
    cluster.run("balanceLeaders", null);
    expect(stateOf(cluster).leader).toBe(2);
    // What it has can still be read.
    cluster.fence(2);
    expect(stateOf(cluster)).toMatchObject({ leader: 1, isr: [1] });
  });

  it("hands over to the first that has room, when all were full", () => {
    const cluster = threeReplicas();
    for (const nodeId of [1, 2, 3]) {
      report(cluster, nodeId, true);
    }
    const { isr, leader } = stateOf(cluster);
    expect(isr).toHaveLength(2);
    report(cluster, 1, false);
    expect(cluster.alterIsr("t", [...isr, 1])).toBe("NONE");
    expect(leader).not.toBe(1);
    expect(stateOf(cluster).leader).toBe(1);
  });

  it("gets no new partitions while others have room", () => {
    const cluster = TestCluster.of(4);
    report(cluster, 2, true);
    cluster.create("u", { partitions: 4, replicas: 3 });
    for (const partition of [0, 1, 2, 3]) {
      expect(cluster.partition("u", partition).replicas).not.toContain(2);
    }
  });

  it("starts as it stopped", () => {
    const cluster = threeReplicas();
    cluster.register(1, { isDiskFull: true });
    expect(stateOf(cluster).leader).toBe(2);
  });
});

describe("a broker that is fenced", () => {
  it("leaves the ISR, and another one in sync leads", () => {
    const cluster = threeReplicas();
    const { leaderEpoch } = cluster.partition("t");
    expect(stateOf(cluster)).toEqual({ leader: 1, isr: [1, 2, 3], eligible: [] });
    cluster.fence(1);
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2, 3], eligible: [] });
    expect(cluster.partition("t").leaderEpoch).toBe(leaderEpoch + 1);
  });

  it("stays eligible while the ISR is below min.insync.replicas, whoever comes back first (KIP-966)", () => {
    const cluster = threeReplicas();
    cluster.fence(3);
    cluster.fence(1);
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2], eligible: [1] });
    cluster.fence(2);
    expect(stateOf(cluster)).toEqual({ leader: -1, isr: [], eligible: [1, 2] });
    cluster.heartbeat(3);
    expect(stateOf(cluster).leader).toBe(-1);
    cluster.heartbeat(1);
    expect(stateOf(cluster)).toEqual({ leader: 1, isr: [1], eligible: [2] });
    expect(cluster.alterIsr("t", [1, 3])).toBe("NONE");
    expect(stateOf(cluster)).toEqual({ leader: 1, isr: [1, 3], eligible: [] });
  });

  it("is not eligible once the others were enough to commit without it", () => {
    const cluster = threeReplicas({ "min.insync.replicas": "1" });
    cluster.fence(1, 3, 2);
    expect(stateOf(cluster)).toEqual({ leader: -1, isr: [], eligible: [2] });
    cluster.heartbeat(1, 3);
    expect(stateOf(cluster).leader).toBe(-1);
    cluster.heartbeat(2);
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2], eligible: [] });
  });

  it("is eligible no more when fewer must be in sync from now on", () => {
    const cluster = threeReplicas();
    cluster.fence(3, 1);
    const operations = [{ operation: "set" as const, key: "min.insync.replicas", value: "1" }];
    cluster.run("alterConfigs", {
      resources: [{ type: "topic", name: "t", operations }],
      validateOnly: false,
    });
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2], eligible: [] });
  });
});

describe("a session", () => {
  it("ends two seconds after the last heartbeat, and begins again with the next", () => {
    const cluster = threeReplicas();
    for (let time = 0; time < 10; time++) {
      cluster.advance(400);
      cluster.heartbeat(2, 3);
    }
    expect(stateOf(cluster)).toMatchObject({ leader: 2, isr: [2, 3] });
    expect(cluster.image.brokers.get(1)?.isFenced).toBe(true);
    cluster.heartbeat(1);
    expect(cluster.image.brokers.get(1)?.isFenced).toBe(false);
    expect(stateOf(cluster).isr).toEqual([2, 3]);
  });

  it("is longer by the time that the controller itself stood still (KAFKA-15019)", () => {
    const cluster = threeReplicas();
    cluster.advance(5_000, { isStalled: true });
    expect(stateOf(cluster).isr).toEqual([1, 2, 3]);
    cluster.heartbeat(1, 2);
    cluster.advance(1_999);
    expect(stateOf(cluster).isr).toEqual([1, 2, 3]);
    cluster.heartbeat(1, 2);
    cluster.advance(1);
    expect(stateOf(cluster).isr).toEqual([1, 2]);
  });

  it("does not bind the controller's own broker", () => {
    const cluster = TestCluster.of(2);
    cluster.advance(60_000);
    const fenced = [...cluster.image.brokers.values()].filter((broker) => broker.isFenced);
    expect(fenced.map(({ nodeId }) => nodeId)).toEqual([1]);
  });
});

describe("a new incarnation", () => {
  it("of the same disk stays in sync, and leads under a new epoch", () => {
    const cluster = threeReplicas();
    const { leaderEpoch } = cluster.partition("t");
    cluster.register(1);
    expect(stateOf(cluster)).toEqual({ leader: 1, isr: [1, 2, 3], eligible: [] });
    expect(cluster.partition("t").leaderEpoch).toBe(leaderEpoch + 1);
    cluster.register(2);
    expect(cluster.partition("t").leaderEpoch).toBe(leaderEpoch + 1);
  });

  it("with another disk is a new replica: in sync nowhere, eligible nowhere (KIP-903)", () => {
    const cluster = threeReplicas();
    expect(() => cluster.register(1, { disk: 1 })).toThrow("DUPLICATE_BROKER_REGISTRATION");
    cluster.fence(3, 1);
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2], eligible: [1] });
    cluster.register(1, { disk: 1 });
    expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2], eligible: [] });
    cluster.fence(2);
    expect(stateOf(cluster)).toEqual({ leader: -1, isr: [], eligible: [2] });
  });

  it("is refused at another address while its former process lives: one of the two has a copy of the directory", () => {
    const cluster = threeReplicas();
    expect(() => cluster.register(1, { port: 9093 })).toThrow("ws://node-1:9092");
    cluster.fence(1);
    cluster.register(1, { port: 9093 });
  });

  it("whose disk was set back, or lost the partition's log, is a new replica", () => {
    for (const loss of [
      { previousBrokerEpoch: 0 },
      { metadataOffset: 600 },
      { missingLogs: (topicId: string) => [{ topicId, partitions: [0] }] },
    ]) {
      const cluster = threeReplicas();
      cluster.run("brokerHeartbeat", { ...cluster.incarnation(1), metadataOffset: 700 });
      const broker = cluster.image.brokers.get(1);
      const { topicId } = cluster.partition("t");
      cluster.run("registerBroker", {
        nodeId: 1,
        incarnationId: "00000000-0000-4000-8000-000000000009",
        directoryId: broker?.directoryId ?? "",
        url: null,
        rack: null,
        softwareVersion: "1.0.0",
        ...loss,
        missingLogs: loss.missingLogs?.(topicId) ?? [],
      });
      expect(stateOf(cluster)).toEqual({ leader: 2, isr: [2, 3], eligible: [] });
    }
  });

  it("whose former one registered and was never heard of does not look like a disk that was set back", () => {
    const cluster = threeReplicas();
    cluster.heartbeat(1);
    const before = cluster.incarnation(1).brokerEpoch;
    const broker = cluster.image.brokers.get(1);
    const register = () =>
      cluster.run("registerBroker", {
        nodeId: 1,
        incarnationId: "00000000-0000-4000-8000-000000000009",
        directoryId: broker?.directoryId ?? "",
        url: null,
        rack: null,
        softwareVersion: "1.0.0",
        // Its disk had no time to learn the next one.
        previousBrokerEpoch: before,
      });
    register();
    register();
    expect(stateOf(cluster).isr).toEqual([1, 2, 3]);
    cluster.heartbeat(1);
    register();
    expect(stateOf(cluster).isr).toEqual([2, 3]);
  });

  it("after a stop without a word loses its place only where the system decides when to sync", () => {
    const cluster = TestCluster.of(3);
    cluster.create("sync", { replicas: 3 });
    cluster.create("os", { replicas: 3, config: { flush: "os" } });
    const crash = (nodeId: number) =>
      cluster.run("registerBroker", {
        nodeId,
        incarnationId: "00000000-0000-4000-8000-000000000009",
        directoryId: cluster.image.brokers.get(nodeId)?.directoryId ?? "",
        url: null,
        rack: null,
        softwareVersion: "1.0.0",
        isAfterUncleanStop: true,
      });
    crash(1);
    expect(stateOf(cluster, "sync").isr).toHaveLength(3);
    expect(stateOf(cluster, "os").isr).toHaveLength(2);
    crash(0);
    crash(2);
    // A power cut everywhere: the last one must do.
    expect(stateOf(cluster, "os")).toMatchObject({ leader: 2, isr: [2] });
  });

  it("that asks for an id gets its former one by its address, and the next free one else", () => {
    const cluster = TestCluster.of(0);
    const ask = (nodeUrl: string) =>
      cluster.run("registerBroker", {
        nodeId: -1,
        incarnationId: "00000000-0000-4000-8000-000000000009",
        directoryId: "00000000-0000-4000-8000-000000000008",
        url: null,
        rack: null,
        softwareVersion: "1.0.0",
        nodeUrl,
      }).nodeId;
    // Id 0 is the controller's, also before its broker has registered.
    expect(() => ask("ws://early:9092")).toThrow("BROKER_NOT_AVAILABLE");
    for (const nodeId of [0, 1, 2]) {
      cluster.register(nodeId);
    }
    cluster.fence(2);
    expect(ask("ws://node-2:9092")).toBe(2);
    expect(ask("ws://new:9092")).toBe(3);
    expect(ask("ws://new:9092")).toBe(3);
    expect(ask("ws://newer:9092")).toBe(4);
    expect(cluster.image.brokers.get(4)?.isFenced).toBe(true);
  });
});

describe("a change of the ISR", () => {
  it("is refused when the leader looked at something older, or is leader no more", () => {
    const cluster = threeReplicas();
    const { topicId, leaderEpoch, partitionEpoch } = cluster.partition("t");
    const propose = (change: object, leader = 1, members = [1, 2]): string | undefined =>
      cluster.run("alterPartition", {
        ...cluster.incarnation(leader),
        partitions: [
          {
            topicId,
            partition: 0,
            leaderEpoch,
            partitionEpoch,
            isr: members.map((node) => cluster.incarnation(node)),
            ...change,
          },
        ],
      })[0]?.error;
    expect(propose({ partitionEpoch: partitionEpoch - 1 })).toBe("INVALID_UPDATE_VERSION");
    expect(propose({ leaderEpoch: leaderEpoch - 1 })).toBe("FENCED_LEADER_EPOCH");
    expect(propose({}, 2)).toBe("FENCED_LEADER_EPOCH");
    expect(propose({}, 1, [1, 0])).toBe("INELIGIBLE_REPLICA");
    expect(propose({ isr: [cluster.incarnation(1), { nodeId: 2, brokerEpoch: 0 }] })).toBe(
      "INELIGIBLE_REPLICA",
    );
    expect(propose({})).toBe("NONE");
    // An older proposal that arrives late: the ISR is the same, the epoch is not.
    expect(propose({})).toBe("INVALID_UPDATE_VERSION");
  });

  it("takes nobody in who is fenced, or about to stop (KIP-841)", () => {
    const cluster = threeReplicas();
    cluster.alterIsr("t", [1]);
    cluster.fence(2);
    expect(cluster.alterIsr("t", [1, 2])).toBe("INELIGIBLE_REPLICA");
    cluster.run("controlledShutdown", cluster.incarnation(3));
    expect(cluster.alterIsr("t", [1, 3])).toBe("INELIGIBLE_REPLICA");
  });

  it("without the leader says that its log is damaged: another leads, and it is eligible no more", () => {
    const cluster = threeReplicas();
    expect(cluster.alterIsr("t", [3])).toBe("NONE");
    expect(stateOf(cluster)).toEqual({ leader: 3, isr: [3], eligible: [2] });
  });

  it("of which nothing is left, because all their logs are damaged, lets an eligible replica lead once it is there", () => {
    const cluster = threeReplicas();
    cluster.fence(2);
    expect(cluster.alterIsr("t", [1])).toBe("NONE");
    cluster.fence(3);
    expect(stateOf(cluster)).toEqual({ leader: 1, isr: [1], eligible: [3] });
    expect(cluster.alterIsr("t", [])).toBe("INELIGIBLE_REPLICA");
    cluster.heartbeat(3);
    expect(cluster.alterIsr("t", [])).toBe("NONE");
    expect(stateOf(cluster)).toEqual({ leader: 3, isr: [3], eligible: [] });
  });
});

describe("a controlled shutdown", () => {
  it("hands everything over first, and says what nobody else can lead", () => {
    const cluster = threeReplicas();
    cluster.create("alone", { replicas: 1 });
    const { leader } = cluster.partition("alone");
    expect(cluster.run("controlledShutdown", cluster.incarnation(leader)).remainingLeaders).toBe(1);
    expect(stateOf(cluster, "alone")).toEqual({ leader, isr: [leader], eligible: [] });
    expect(cluster.run("controlledShutdown", cluster.incarnation(1)).remainingLeaders).toBe(
      leader === 1 ? 1 : 0,
    );
    expect(stateOf(cluster)).toMatchObject({ leader: 2, isr: [2, 3] });
  });
});

describe("an election", () => {
  it("of preferred leaders happens by itself when they are in sync again", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 3 });
    const [preferred = -1, ...others] = cluster.partition("t").replicas;
    const beat = () => cluster.heartbeat(0, 1, 2);
    cluster.fence(preferred);
    expect(stateOf(cluster).leader).toBe(others[0]);
    beat();
    cluster.endFaults(preferred);
    cluster.alterIsr("t", [0, 1, 2]);
    for (let time = 0; time < 20; time++) {
      cluster.advance(500);
      beat();
    }
    expect(stateOf(cluster).leader).toBe(preferred);
  });

  it("takes a replica that lacks records by explicit word only", () => {
    const cluster = threeReplicas({ "min.insync.replicas": "1" });
    cluster.fence(3, 2, 1);
    cluster.heartbeat(2);
    const elect = (electionType: "preferred" | "unclean") =>
      cluster.run("electLeaders", { electionType, topics: [{ name: "t", partitions: null }] })[0];
    expect(elect("preferred")).toMatchObject({ error: "ELIGIBLE_LEADERS_NOT_AVAILABLE" });
    expect(elect("unclean")).toMatchObject({ error: "NONE", leader: 2 });
    expect(elect("unclean")).toMatchObject({ error: "ELECTION_NOT_NEEDED", leader: 2 });
  });
});
