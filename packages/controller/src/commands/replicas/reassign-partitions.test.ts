import { describe, expect, it } from "vitest";
import { minInsyncReplicas, topicConfig } from "../../image/metadata-image.js";
import { TestCluster } from "../../test-support/cluster.js";

const resize = (cluster: TestCluster, name: string, replicationFactor: number) =>
  cluster.run("alterPartitionReassignments", {
    topics: [{ name, replicationFactor, partitions: [] }],
  })[0];

const move = (cluster: TestCluster, replicas: readonly number[] | null) =>
  cluster.run("alterPartitionReassignments", {
    topics: [{ name: "t", replicationFactor: -1, partitions: [{ partition: 0, replicas }] }],
  })[0];

const minInsync = (cluster: TestCluster, name = "t") =>
  topicConfig(cluster.image, name).get("min.insync.replicas");

describe("a topic that grows", () => {
  it("gets its replicas and min.insync.replicas, and can be written to all the while", () => {
    const cluster = TestCluster.of(1);
    cluster.create("t", { partitions: 2 });
    cluster.register(1);
    cluster.register(2);
    expect(resize(cluster, "t", 3)).toMatchObject({ error: "NONE" });
    expect(minInsync(cluster)).toBe("2");
    for (const number of [0, 1]) {
      const growing = cluster.partition("t", number);
      expect(growing).toMatchObject({ leader: 0, isr: [0], removingReplicas: [] });
      expect([...growing.addingReplicas].sort()).toEqual([1, 2]);
      expect(minInsyncReplicas(cluster.image, growing)).toBe(1);
      cluster.alterIsr("t", [0, 1], number);
      expect(minInsyncReplicas(cluster.image, cluster.partition("t", number))).toBe(1);
      cluster.alterIsr("t", [0, 1, 2], number);
      expect(cluster.partition("t", number)).toMatchObject({ addingReplicas: [] });
      expect(minInsyncReplicas(cluster.image, cluster.partition("t", number))).toBe(2);
    }
  });

  it("shares its leaderships out", () => {
    const cluster = TestCluster.of(1);
    cluster.create("t", { partitions: 6 });
    cluster.register(1);
    cluster.register(2);
    resize(cluster, "t", 3);
    for (let number = 0; number < 6; number++) {
      cluster.alterIsr("t", [0, 1, 2], number);
    }
    for (let time = 0; time < 12; time++) {
      cluster.advance(1000);
      cluster.heartbeat(1, 2);
    }
    const leaders = Array.from({ length: 6 }, (_, number) => cluster.partition("t", number).leader);
    expect(leaders.sort()).toEqual([0, 0, 1, 1, 2, 2]);
  });

  it("keeps its own min.insync.replicas", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 1, config: { "min.insync.replicas": "1" } });
    resize(cluster, "t", 3);
    expect(minInsync(cluster)).toBe("1");
  });

  it("refuses more replicas than there are brokers, and says how many there are", () => {
    const cluster = TestCluster.of(2);
    cluster.create("t", { replicas: 1 });
    expect(resize(cluster, "t", 3)).toMatchObject({
      error: "INVALID_REPLICATION_FACTOR",
      message: expect.stringMatching(/the cluster has 2 for 3$/),
    });
    expect(resize(cluster, "none", 2)).toMatchObject({ error: "UNKNOWN_TOPIC_OR_PARTITION" });
  });

  it("gives replicas up at once, and keeps the leader and those in sync", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 3 });
    const { leader, replicas } = cluster.partition("t");
    const slow = replicas.find((node) => node !== leader) ?? -1;
    cluster.alterIsr(
      "t",
      replicas.filter((node) => node !== slow),
    );
    resize(cluster, "t", 2);
    expect(cluster.partition("t").replicas).not.toContain(slow);
    expect(cluster.partition("t")).toMatchObject({ leader, removingReplicas: [] });
    resize(cluster, "t", 1);
    expect(cluster.partition("t")).toMatchObject({ replicas: [leader], isr: [leader] });
  });
});

describe("defaults", () => {
  it("are one replica up to two brokers, and three with two in sync from three on", () => {
    for (const [brokers, replicas, expected] of [
      [1, 1, undefined],
      [2, 1, undefined],
      [3, 3, "2"],
      [4, 3, "2"],
    ] as const) {
      const cluster = TestCluster.of(brokers);
      cluster.create("t");
      expect(cluster.partition("t").replicas).toHaveLength(replicas);
      expect(minInsync(cluster)).toBe(expected);
    }
  });

  it("come back when a topic's own value is deleted", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { config: { "min.insync.replicas": "3" } });
    const operations = [{ operation: "delete" as const, key: "min.insync.replicas", value: null }];
    cluster.run("alterConfigs", {
      resources: [{ type: "topic", name: "t", operations }],
      validateOnly: false,
    });
    expect(minInsync(cluster)).toBe("2");
  });

  it("reach internal topics by themselves once there are three brokers", () => {
    const cluster = TestCluster.of(1);
    const topic = { name: "__consumer_offsets", partitions: 2, replicationFactor: -1, config: {} };
    cluster.run("createTopics", { topics: [{ ...topic, isInternal: true }], validateOnly: false });
    cluster.register(1);
    cluster.advance(1_500);
    expect(cluster.partition("__consumer_offsets").replicas).toEqual([0]);
    cluster.heartbeat(1);
    cluster.register(2);
    cluster.advance(1_500);
    for (const number of [0, 1]) {
      expect(cluster.partition("__consumer_offsets", number).replicas).toHaveLength(3);
    }
    expect(minInsync(cluster, "__consumer_offsets")).toBe("2");
  });
});

describe("a reassignment", () => {
  it("lets old replicas go when all new ones are in sync, and hands the leadership over", () => {
    const cluster = TestCluster.of(4);
    cluster.create("t", { replicas: 2 });
    move(cluster, [0, 1]);
    cluster.alterIsr("t", cluster.partition("t").replicas);
    expect(move(cluster, [2, 3])).toMatchObject({ error: "NONE" });
    expect(cluster.partition("t")).toMatchObject({
      replicas: [2, 3, 0, 1],
      addingReplicas: [2, 3],
      removingReplicas: [0, 1],
      leader: 0,
    });
    cluster.alterIsr("t", [0, 1, 2]);
    expect(cluster.partition("t").replicas).toHaveLength(4);
    cluster.alterIsr("t", [0, 1, 2, 3]);
    expect(cluster.partition("t")).toMatchObject({
      replicas: [2, 3],
      isr: [2, 3],
      addingReplicas: [],
      removingReplicas: [],
      leader: 2,
    });
  });

  it("can be cancelled", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 1 });
    const { replicas } = cluster.partition("t");
    const other = [0, 1, 2].filter((node) => !replicas.includes(node));
    expect(move(cluster, null)).toMatchObject({ error: "NO_REASSIGNMENT_IN_PROGRESS" });
    move(cluster, other);
    move(cluster, null);
    expect(cluster.partition("t")).toMatchObject({ replicas, addingReplicas: [] });
  });

  it("is refused for brokers that are not there, and when nobody in sync would be left", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 1 });
    expect(move(cluster, [7])).toMatchObject({ error: "INVALID_REPLICA_ASSIGNMENT" });
    expect(move(cluster, [1, 1])).toMatchObject({ error: "INVALID_REPLICA_ASSIGNMENT" });
    expect(move(cluster, [])).toMatchObject({ error: "INVALID_REPLICA_ASSIGNMENT" });
    move(cluster, [1, 2]);
    const { leader, replicas, addingReplicas } = cluster.partition("t");
    cluster.alterIsr("t", replicas);
    expect(cluster.partition("t")).toMatchObject({ addingReplicas: [], isr: [1, 2] });
    expect([leader, addingReplicas.length]).toEqual([0, 2]);
  });
});

describe("a broker that is drained", () => {
  it("gives its replicas to the others, gets no new ones, and can then be removed", () => {
    const cluster = TestCluster.of(4);
    cluster.create("t", { partitions: 8, replicas: 3 });
    const hosted = () =>
      Array.from({ length: 8 }, (_, number) => cluster.partition("t", number)).filter(
        ({ replicas }) => replicas.includes(3),
      );
    const count = hosted().length;
    expect(count).toBe(6);
    expect(() => cluster.run("unregisterBroker", { nodeId: 3 })).toThrow(/drain it first/);
    expect(cluster.run("drainBroker", { nodeId: 3, isDraining: true })).toEqual({
      partitions: count,
    });
    for (const { partition, replicas } of hosted()) {
      cluster.alterIsr("t", replicas, partition);
    }
    expect(hosted()).toEqual([]);
    expect(() => cluster.run("unregisterBroker", { nodeId: 3 })).toThrow(/is running/);
    cluster.register(3);
    expect(cluster.image.brokers.get(3)?.isDraining).toBe(true);
    cluster.fence(3);
    cluster.run("unregisterBroker", { nodeId: 3 });
    expect(cluster.image.brokers.has(3)).toBe(false);
    expect(() => cluster.heartbeat(3)).toThrow(/STALE_BROKER_EPOCH/);
  });

  it("is refused while others could not take its replicas", () => {
    const cluster = TestCluster.of(3);
    cluster.create("t", { replicas: 3, partitions: 2 });
    cluster.create("small", { replicas: 2, partitions: 3 });
    cluster.create("u", { replicas: 3 });
    const drain = () => cluster.run("drainBroker", { nodeId: 2, isDraining: true });
    expect(drain).toThrow(/broker 2.*\(t, u\)/);
    for (let count = 0; count < 20; count++) {
      cluster.create(`v${count}`, { replicas: 3 });
    }
    expect(drain).toThrow(/22 topics \(t, u, v0, .*, v17.* 2 more\)/);
    expect(cluster.image.brokers.get(2)?.isDraining).toBe(false);
  });

  it("whose disk is lost gives up what only it had by an unclean election", () => {
    const cluster = TestCluster.of(2);
    cluster.create("t", { replicas: 1 });
    move(cluster, [1]);
    cluster.alterIsr("t", cluster.partition("t").replicas);
    cluster.fence(1);
    cluster.run("drainBroker", { nodeId: 1, isDraining: true });
    expect(cluster.partition("t")).toMatchObject({ leader: -1, eligibleLeaderReplicas: [1] });
    cluster.run("electLeaders", { electionType: "unclean", topics: null });
    expect(cluster.partition("t")).toMatchObject({ leader: 0, replicas: [0], isr: [0] });
  });
});
