import { describe, expect, it } from "vitest";
import { METADATA_VERSION_FEATURE } from "../image/metadata-version.js";
import { TestCluster } from "../test-support/cluster.js";
import { nextVoters } from "./voters.js";

/** Brokers 0 to `count - 1` that were heard of, node 0 decides, and these vote. */
function clusterOf(count: number, voters: readonly number[]): TestCluster {
  const cluster = TestCluster.of(count);
  const { brokers, features } = cluster.image;
  features.set(METADATA_VERSION_FEATURE, 3);
  for (const broker of [...brokers.values()]) {
    const heardBrokerEpoch = broker.brokerEpoch;
    brokers.set(broker.nodeId, { ...broker, heardBrokerEpoch });
  }
  cluster.image.voters = voters.map((nodeId) => ({
    nodeId,
    directoryId: brokers.get(nodeId)?.directoryId ?? "",
  }));
  return cluster;
}

function change(cluster: TestCluster, nodeId: number, fields: object): void {
  const broker = cluster.image.brokers.get(nodeId);
  if (broker !== undefined) {
    cluster.image.brokers.set(nodeId, { ...broker, ...fields });
  }
}

const next = (
  { image }: TestCluster,
  controllerId = 0,
  heard: ReadonlySet<number> = new Set(image.brokers.keys()),
  dead: ReadonlySet<number> = new Set(),
) => nextVoters(image, controllerId, { heard, dead })?.map(({ nodeId }) => nodeId);

describe("the next voters", () => {
  it("are three at once, as soon as there are three brokers", () => {
    expect(next(clusterOf(2, [0]))).toBeUndefined();
    expect(next(clusterOf(5, [0]))).toEqual([0, 1, 2]);
    expect(next(clusterOf(5, [0, 1, 2]))).toBeUndefined();
  });

  it("spread over racks, and stay where no rack is freer", () => {
    const inRacks = (racks: string) => {
      const cluster = clusterOf(racks.length, [0, 1, 2]);
      for (const [nodeId, rack] of [...racks].entries()) {
        change(cluster, nodeId, { rack });
      }
      return cluster;
    };
    expect(next(inRacks("aabc"))).toEqual([0, 2, 3]);
    expect(next(inRacks("aaab"))).toEqual([0, 1, 3]);
    expect(next(inRacks("aabb"))).toBeUndefined();
    expect(next(inRacks("abca"))).toBeUndefined();
  });

  it("lose one that is down or has a fault, before one that works", () => {
    for (const state of [{ isFenced: true }, { fault: { kind: "unreachable", peers: [] } }]) {
      const cluster = clusterOf(4, [0, 1, 2, 3]);
      change(cluster, 1, state);
      expect(next(cluster)).toEqual([0, 2, 3]);
    }
  });

  it("spread over hosts, and move when hosts join, unless a voter is down", () => {
    const onHosts = (count: number, voters: number[]) => {
      const cluster = clusterOf(count, voters);
      for (let nodeId = 0; nodeId < count; nodeId++) {
        change(cluster, nodeId, { hostId: `host-${Math.floor(nodeId / 3)}` });
      }
      return cluster;
    };
    expect(next(onHosts(9, [0]))).toEqual([0, 3, 6]);
    expect(next(onHosts(3, [0, 1, 2]))).toBeUndefined();
    expect(next(onHosts(6, [0, 1, 3]))).toBeUndefined();
    const steps = [[0, 1, 2], [0, 1, 3], [0, 3, 6], undefined];
    expect(steps.slice(0, -1).map((voters) => next(onHosts(9, voters)))).toEqual(steps.slice(1));
    expect(next(onHosts(9, [0, 1, 2]), 0, new Set([2, 3, 6]))).toBeUndefined();
  });

  it("hand over the only vote of a draining broker", () => {
    const draining = (voters: number[]) => {
      const cluster = clusterOf(2, voters);
      change(cluster, 0, { isDraining: true });
      return next(cluster);
    };
    expect([[0], [0, 1], [1]].map(draining)).toEqual([[0, 1], [1], undefined]);
  });

  it("keep a draining voter while its successor may still come", () => {
    const cluster = clusterOf(4, [0, 1, 2]);
    change(cluster, 1, { isDraining: true });
    expect(next(cluster)).toEqual([0, 1, 2, 3]);
    expect(next(cluster, 0, new Set([1, 2]))).toBeUndefined();
    change(cluster, 3, { isFenced: true });
    expect(next(cluster)).toBeUndefined();
    expect(next(cluster, 0, undefined, new Set([3]))).toEqual([0, 2]);
    change(cluster, 3, { isDraining: true });
    expect(next(cluster)).toEqual([0, 2]);
  });

  it("do not fall from five to three while the fifth may still come", () => {
    const cluster = clusterOf(5, [0, 1, 2, 3]);
    change(cluster, 4, { isFenced: true });
    expect(next(cluster)).toBeUndefined();
    expect(next(cluster, 0, undefined, new Set([4]))).toEqual([0, 1, 2]);
  });

  it("are not those that are away, leave, or were never heard of", () => {
    for (const fields of [
      { isFenced: true },
      { isShuttingDown: true },
      { isDraining: true },
      { heardBrokerEpoch: -1 },
    ]) {
      const cluster = clusterOf(4, [0]);
      change(cluster, 1, fields);
      expect(next(cluster)).toEqual([0, 2, 3]);
    }
  });

  it("are only brokers that the present controller has heard", () => {
    expect(next(clusterOf(4, [0]), 0, new Set([0, 1]))).toBeUndefined();
    expect(next(clusterOf(4, [0]), 0, new Set([0, 2, 3]))).toEqual([0, 2, 3]);
  });

  it("are of other racks, where there are some", () => {
    const cluster = clusterOf(4, [0]);
    change(cluster, 0, { rack: "a" });
    change(cluster, 1, { rack: "a" });
    expect(next(cluster)).toEqual([0, 2, 3]);
  });

  it("stay while one of them is only down", () => {
    const cluster = clusterOf(4, [0, 1, 2]);
    change(cluster, 2, { isFenced: true });
    expect(next(cluster)).toBeUndefined();
  });

  it("lose one that will not come back, and then get another", () => {
    const cluster = clusterOf(4, [0, 1, 2]);
    change(cluster, 1, { directoryId: "00000000-0000-4000-8000-000000000099" });
    expect(next(cluster)).toEqual([0, 2]);
    cluster.image.voters = cluster.image.voters.filter(({ nodeId }) => nodeId !== 1);
    expect(next(cluster)).toEqual([0, 2, 1]);
  });

  it("are one where there is no third broker", () => {
    expect(next(clusterOf(2, [0, 1]))).toEqual([0]);
    expect(next(clusterOf(2, [0, 1]), 1)).toEqual([1]);
  });
});
