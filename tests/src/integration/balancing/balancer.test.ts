import { balanceHints } from "@millrace/controller";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { inThreeRacks, ModelCluster } from "./model-cluster.js";

const REPAIR_MS = 900_000;
const GIB = 2 ** 30;

const brokers = (count, optionsOf?) => new ModelCluster().add(count, optionsOf);
const twoPerHost = (nodeId) => ({ hostId: `host-${nodeId >> 1}` });
const hintsOf = ({ image }) =>
  balanceHints(image)
    .map(({ message }) => message)
    .join();
const waitOf = async ({ balancer }) => (await balancer.describe()).waitReason;
const bytesOf = async ({ balancer }) =>
  (await balancer.describe()).brokers.map(({ bytes }) => bytes / GIB);
const createOn = (cluster, name, replicas) =>
  cluster.run("createTopics", { topics: [{ name, replicas, config: {} }], validateOnly: false });
const reassign = (cluster, partition, replicas) =>
  cluster.run("alterPartitionReassignments", {
    topics: [{ name: "t", replicationFactor: -1, partitions: [{ partition, replicas }] }],
  });

describe("evening out", () => {
  it("gives new brokers their share of each topic once they have settled", async () => {
    const cluster = brokers(3).create("large", 48, 3).create("small", 6, 3).add(3);
    expect(await cluster.round(59_000)).toBe(0);
    await cluster.rest();
    expect(cluster.counts("replicas")).toEqual(Array(6).fill(27));
    expect(cluster.counts("leaders")).toEqual(Array(6).fill(9));
    expect(cluster.counts("replicas", "small")).toEqual(Array(6).fill(3));
    expect(cluster.counts("leaders", "small")).toEqual(Array(6).fill(1));
    expect(cluster.copies).toBe(81);
  });

  it("leaves each topic's leaders even, and not only the totals", async () => {
    for (let others = 1; others <= 12; others++) {
      const cluster = brokers(3).create("busy", 4, 3).create("other", others, 3).add(1);
      await cluster.rest();
      expect(cluster.counts("leaders", "busy"), `beside ${others}`).toEqual([1, 1, 1, 1]);
    }
  });

  it("starts few moves at a time", async () => {
    const cluster = brokers(3).create("t", 40, 3).add(1);
    cluster.isCopying = false;
    await cluster.rest();
    expect((await cluster.balancer.describe()).runningCount).toBe(2);
  });

  it("keeps a partition on its racks, although that is less even", async () => {
    const rackOf = (nodeId) => ({ rack: nodeId === 0 ? "east" : "west" });
    const cluster = brokers(2, rackOf).create("t", 6, 2).add(1, rackOf);
    await cluster.rest();
    expect(cluster.counts("replicas")).toEqual([6, 3, 3]);
    cluster.set("balancer.enable", false);
    expect(hintsOf(cluster)).toBe("");
  });

  it("passes leaderships along brokers without a common partition", async () => {
    const cluster = brokers(4);
    createOn(cluster, "t", [
      [0, 1],
      [0, 3],
      [1, 2],
      [3, 2],
    ]);
    cluster.run("unpinPartitions", { topic: "t", partitions: null });
    await cluster.rest();
    expect([cluster.counts("leaders"), cluster.copies]).toEqual([[1, 1, 1, 1], 0]);
  });

  it("comes to rest on random clusters, with one replica on each host", async () => {
    const { random } = new Simulation({ seed: 1 });
    for (let run = 0; run < 60; run++) {
      const placeOf = (nodeId) => ({
        ...twoPerHost(nodeId),
        ...(run % 2 && inThreeRacks(nodeId >> 1)),
      });
      const cluster = brokers(5, placeOf);
      cluster.capacities.set(`host-${random.below(4)}`, 600 * GIB);
      for (const name of ["a", "b", "c", "d"]) {
        cluster.create(name, 1 + random.below(12), 1 + random.below(3));
        cluster.sizes.set(name, random.below(8) ** 2 * GIB);
      }
      const factors = cluster.partitions.map(({ replicas }) => replicas.length);
      await cluster.add(1 + random.below(5), placeOf).round(60_000);
      cluster.kill(1 + random.below(5));
      await cluster.rest(REPAIR_MS);
      await cluster.rest();
      expect(await cluster.round(REPAIR_MS), `run ${run}`).toBe(0);
      const hosts = cluster.partitions.map(({ removingReplicas, replicas }) =>
        replicas.filter((id) => !removingReplicas.includes(id)).map((id) => id >> 1),
      );
      expect(hosts.map((list) => new Set(list).size)).toEqual(factors);
    }
  });
});

describe("a cluster from an earlier release", () => {
  it("gets a hint, and moves only until a requested rebalance is complete", async () => {
    const cluster = brokers(1).create("t", 12, 1).add(1);
    cluster.set("balancer.enable", null);
    await cluster.rest(REPAIR_MS);
    expect(await cluster.balancer.describe()).toMatchObject({ mode: "off", plannedCount: 6 });
    expect(hintsOf(cluster)).toContain("balancer.enable=true");
    cluster.run("requestRebalance", { isWanted: true });
    await cluster.round();
    cluster.balancer = cluster.newBalancer();
    await cluster.rest(0);
    await cluster.add(1).rest();
    expect(cluster.counts("replicas")).toEqual([6, 6, 0]);
  });
});

describe("partitions that were placed by hand", () => {
  it("stay until they are unpinned or spread", async () => {
    const cluster = brokers(2);
    createOn(cluster, "t", [[0], [0]]);
    cluster.run("createPartitions", { topics: [{ name: "t", totalCount: 3, replicas: [[0]] }] });
    cluster.run("createPartitions", { topics: [{ name: "t", totalCount: 4 }] });
    reassign(cluster, 3, [0]);
    await cluster.rest();
    expect(cluster.counts("replicas")).toEqual([4, 0]);
    cluster.run("unpinPartitions", { topic: "t", partitions: [2] });
    await cluster.rest(0);
    expect(cluster.partitions.flatMap(({ replicas }) => replicas)).toEqual([0, 0, 1, 0]);
    expect(await cluster.balancer.spread("t")).toHaveLength(1);
    expect((await cluster.balancer.describe()).pinned).toEqual([]);
  });

  it("include a move that an operator cancelled, and end with their topic", async () => {
    const cluster = brokers(1).create("t", 2, 1).add(1);
    const resources = [...brokers(1).add(1).image.configs.keys()];
    await cluster.round(60_000);
    const [{ partition }] = (await cluster.balancer.describe()).running;
    reassign(cluster, partition, null);
    await cluster.rest();
    expect(cluster.partitions[partition].replicas).toEqual([0]);
    cluster.run("deleteTopics", { names: ["t"], topicIds: [] });
    expect([...cluster.image.configs.keys()]).toEqual(resources);
  });

  it("stay on a dead broker, with a hint", async () => {
    const cluster = brokers(3);
    createOn(cluster, "t", [[0, 1]]);
    cluster.kill(1);
    expect(await cluster.round(REPAIR_MS)).toBe(0);
    expect(hintsOf(cluster)).toContain("reassign t --unpin");
  });
});

describe("a broker with little room", () => {
  const withSmall = (count, replicasMax) => {
    const cluster = brokers(count);
    cluster.rooms.set(1, replicasMax);
    return cluster;
  };

  it("gets new partitions until it is full, and the others get the rest", () => {
    const cluster = withSmall(4, 2).create("t", 10, 2);
    expect(cluster.counts("replicas")).toEqual([6, 2, 6, 6]);
  });

  it("does not hold up a drain, or more replicas for a topic", () => {
    const cluster = withSmall(5, 4).create("t", 10, 2);
    cluster.run("drainBroker", { nodeId: 4, isDraining: true });
    cluster.pass(1_000);
    cluster.run("alterPartitionReassignments", {
      topics: [{ name: "t", replicationFactor: 3, partitions: [] }],
    });
    expect(cluster.counts("replicas")[1]).toBe(4);
  });

  it("does not hold up a repair", async () => {
    const cluster = withSmall(4, 6).create("t", 12, 2);
    cluster.kill(3);
    await cluster.rest(REPAIR_MS);
    expect(cluster.counts("replicas")).toEqual([9, 6, 9, 0]);
  });
});

describe("repair", () => {
  it("keeps a dead broker's only replicas, and refills it when it returns", async () => {
    const cluster = brokers(4).create("t", 8, 3).create("single", 4, 1);
    cluster.kill(3);
    expect(hintsOf(cluster)).toContain("6 of its 7 replicas");
    await cluster.rest(REPAIR_MS);
    expect(cluster.counts("replicas")).toEqual([9, 9, 9, 1]);
    cluster.start(3);
    await cluster.rest();
    expect(cluster.counts("replicas")).toEqual([7, 7, 7, 7]);
  });

  it("needs a host without a replica", async () => {
    const cluster = brokers(5, twoPerHost).create("t", 4, 3);
    cluster.kill(4);
    await cluster.rest(REPAIR_MS);
    expect(cluster.copies).toBe(0);
  });

  it("gives a rack its replicas back after its outage", async () => {
    const cluster = brokers(5, inThreeRacks).create("t", 10, 3);
    cluster.kill(2);
    await cluster.rest(REPAIR_MS);
    expect(cluster.counts("replicas")[2]).toBe(0);
    cluster.start(2);
    await cluster.rest();
    expect(cluster.counts("replicas")).toEqual([5, 5, 10, 5, 5]);
  });

  it("takes back the moves to a broker that died", async () => {
    const cluster = brokers(3).create("t", 8, 3).add(1);
    expect(await cluster.round(60_000)).toBeGreaterThan(0);
    cluster.kill(3);
    await cluster.rest(REPAIR_MS);
    expect(cluster.counts("replicas")).toEqual([8, 8, 8, 0]);
  });

  it("never elects the unfinished copy of an only replica", async () => {
    const cluster = brokers(1);
    const config = { "unclean.leader.election.enable": "true" };
    cluster.run("createTopics", {
      topics: [{ name: "t", partitions: 2, replicationFactor: 1, config }],
    });
    expect(await cluster.add(2).round(60_000)).toBe(1);
    cluster.kill(0);
    await cluster.rest(REPAIR_MS);
    expect(cluster.partitions.map(({ eligibleLeaderReplicas }) => eligibleLeaderReplicas)).toEqual([
      [0],
      [0],
    ]);
  });

  it("waits for a rolling restart, but not for a broker that keeps crashing", async () => {
    const cluster = brokers(6).create("t", 12, 3);
    cluster.kill(5);
    cluster.pass(REPAIR_MS);
    for (const nodeId of [1, 2]) {
      cluster.stop(nodeId);
      expect(await cluster.round()).toBe(0);
      cluster.start(nodeId);
      expect(await cluster.round(40_000)).toBe(0);
    }
    expect(await waitOf(cluster)).toContain("restarted");
    cluster.kill(2);
    await cluster.rest(0);
    expect(cluster.counts("replicas")[5]).toBe(0);
  });

  it("waits while most brokers are away", async () => {
    const cluster = brokers(5).create("t", 10, 2);
    for (const nodeId of [2, 3, 4]) {
      cluster.kill(nodeId);
    }
    expect(await cluster.round(REPAIR_MS)).toBe(0);
    expect(await waitOf(cluster)).toContain("3 of 5");
  });

  it("refuses a move that is outdated or could shrink the ISR", () => {
    const cluster = brokers(3).create("t", 1, 3).add(2);
    const [{ topicId, replicas }] = cluster.partitions;
    const moves = [
      { to: [0, 1] },
      { to: [0, 3, 4] },
      { from: [0, 1, 4], to: [0, 1, 3] },
      { to: [0, 1, 3] },
    ].map((move) => ({ topicId, partition: 0, from: replicas, ...move }));
    expect(cluster.run("startMoves", { moves })).toEqual([false, false, false, true]);
  });
});

describe("disks", () => {
  it("exchange large replicas for small ones", async () => {
    const cluster = brokers(2);
    for (const [nodeId, topic] of ["large", "small"].entries()) {
      createOn(cluster, topic, Array(4).fill([nodeId]));
      cluster.run("unpinPartitions", { topic, partitions: null });
    }
    cluster.sizes.set("large", 50 * GIB).set("small", GIB);
    await cluster.rest();
    expect([await bytesOf(cluster), cluster.copies]).toEqual([[102, 102], 4]);
  });

  it("that are too full for the balancer are named, and still take a spread topic", async () => {
    const cluster = brokers(2);
    createOn(cluster, "large", [[1]]);
    createOn(cluster, "t", Array(6).fill([0]));
    cluster.run("unpinPartitions", { topic: "t", partitions: null });
    cluster.sizes.set("large", 8 * GIB);
    cluster.capacities.set(1, 10 * GIB);
    await cluster.rest();
    expect((await cluster.balancer.describe()).waitReason).toContain("broker 1 is over 75 % full");
    expect(await cluster.balancer.spread("t")).toHaveLength(3);
  });

  it("shed replicas first when they fill up, and not to a node on the same disk", async () => {
    const cluster = brokers(4, twoPerHost).create("t", 20, 1);
    cluster.sizes.set("t", GIB);
    cluster.capacities.set("host-0", 10.2 * GIB);
    const { planned } = await cluster.balancer.describe();
    expect(planned[0].reason).toBe("full-disk");
    await cluster.rest();
    await cluster.rest();
    expect(await bytesOf(cluster)).toEqual([4, 4, 6, 6]);
  });
});
