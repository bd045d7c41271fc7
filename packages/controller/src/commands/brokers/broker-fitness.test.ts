import { describe, expect, it } from "vitest";
import { clusterProblems } from "../../partitions/cluster-health.js";
import { stopObstacles } from "../../partitions/stop-obstacles.js";
import { TestCluster } from "../../test-support/cluster.js";

/** Three brokers, and one partition with three replicas of which two must be in sync. */
function sceneOf(minimum = 2) {
  const cluster = TestCluster.of(3, { brokerSessionTimeoutMs: 1e9 });
  cluster.create("orders", { replicas: 3, config: { "min.insync.replicas": String(minimum) } });
  const [leader, second, third] = cluster.partition("orders").replicas;
  const setFault = (nodeId, kind) =>
    cluster.run("setFault", { ...cluster.incarnation(nodeId), fault: kind && { kind, peers: [] } });
  const state = () => {
    const { isr, leader } = cluster.partition("orders");
    return { leader, isr };
  };
  return { cluster, leader, second, third, setFault, state };
}

describe("a broker with a fault", () => {
  it("hands over, returns as a follower, and leads again when it is fit", () => {
    const { cluster, leader, second, third, setFault, state } = sceneOf();
    setFault(leader, "stalled-disk");
    expect(state()).toEqual({ leader: second, isr: [second, third] });
    expect(cluster.alterIsr("orders", [second, third, leader])).toBe("INELIGIBLE_REPLICA");
    setFault(leader, "recovering");
    expect(cluster.alterIsr("orders", [second, third, leader])).toBe("NONE");
    cluster.advance(60_000);
    expect(state().leader).toBe(second);
    setFault(leader, undefined);
    cluster.advance(10_000);
    expect(state().leader).toBe(leader);
  });

  it("keeps a partition of which it is the last in-sync replica", () => {
    const { cluster, leader, setFault, state } = sceneOf(1);
    cluster.alterIsr("orders", [leader]);
    setFault(leader, "unreachable");
    expect(state()).toEqual({ leader, isr: [leader] });
  });

  it("yields to a follower that left the ISR with every acknowledged record", () => {
    const { cluster, leader, second, setFault, state } = sceneOf();
    cluster.alterIsr("orders", [leader]);
    setFault(leader, "unreachable");
    expect(state()).toEqual({ leader: second, isr: [second] });
  });

  it("is in the ISR only while the partition would take no writes without it", () => {
    const { cluster, leader, second, third, setFault, state } = sceneOf();
    setFault(third, "slow-disk");
    cluster.fence(second);
    expect(cluster.alterIsr("orders", [leader, third])).toBe("NONE");
    expect(state().isr).toEqual([leader, third]);
    cluster.heartbeat(second);
    cluster.alterIsr("orders", [leader, third, second]);
    expect(state().isr).toEqual([leader, second]);
  });

  it("is named in the first line of health, also beside an error", () => {
    const { cluster, leader, second, setFault } = sceneOf();
    setFault(leader, "unreachable");
    expect(clusterProblems(cluster.image)[0]).toMatchObject({
      code: "unreachable",
      severity: "warning",
      message: expect.stringMatching(
        `^Broker ${leader} .* 1 partition has one in-sync replica less`,
      ),
    });
    cluster.fence(second);
    const [first, next] = clusterProblems(cluster.image);
    expect([first.code, first.severity, next.code]).toEqual([
      "unreachable",
      "error",
      "below-minimum",
    ]);
  });

  it("may be stopped, but no other broker beside it", () => {
    const { cluster, leader, second, setFault } = sceneOf();
    cluster.image.voters = [];
    const obstaclesOf = (nodeId, unresponsive = []) =>
      stopObstacles(cluster.image, {
        goal: "stop",
        nodeIds: [nodeId],
        controllerId: 9,
        unresponsive,
      });
    expect(obstaclesOf(second)).toEqual([]);
    expect(obstaclesOf(second, [leader])).toMatchObject([{ code: "below-minimum" }]);
    setFault(leader, "slow-disk");
    expect(obstaclesOf(leader)).toEqual([]);
    expect(obstaclesOf(second)[0].message).toContain(`end the fault of broker ${leader} first`);
  });
});

describe("a follower that cannot reach its leader", () => {
  it("stays in the ISR until one of the two is found unfit", () => {
    const { cluster, leader, second, third, setFault, state } = sceneOf();
    cluster.doubts = {
      isLinkInDoubt: (_from, to) => to === leader,
      isControllerInDoubt: () => false,
    };
    expect(cluster.alterIsr("orders", [leader])).toBe("INELIGIBLE_REPLICA");
    setFault(leader, "unreachable");
    expect(state()).toEqual({ leader: second, isr: [second, third] });
  });
});

it("a controller that hears no majority fences no broker", () => {
  const cluster = TestCluster.of(3);
  const fenced = () => [...cluster.image.brokers.values()].filter(({ isFenced }) => isFenced);
  cluster.doubts = { isLinkInDoubt: () => false, isControllerInDoubt: () => true };
  cluster.advance(10_000);
  expect(fenced()).toEqual([]);
  cluster.doubts = undefined;
  cluster.advance(500);
  expect(fenced()).toHaveLength(2);
});
