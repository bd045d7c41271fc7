import { describe, expect, it } from "vitest";
import { decodeMetadataRecord, encodeMetadataRecord } from "../../image/metadata-record.js";
import { clusterProblems } from "../../partitions/cluster-health.js";
import { RECOVERING } from "../../partitions/fitness.js";
import { continues } from "../../partitions/log-ends.js";
import { TestCluster } from "../../test-support/cluster.js";

const log = (endOffset: number, epoch = 0, epochStartOffset = 0) => ({
  endOffset,
  epoch,
  epochStartOffset,
});

it.each([
  ["is longer in the same epoch", log(10), log(9), true],
  ["is as long", log(10), log(10), false],
  ["goes on in a newer epoch", log(12, 1, 10), log(10), true],
  ["began a newer epoch before the other's end", log(12, 1, 9), log(10), false],
  ["is longer in an older epoch", log(12), log(10, 1, 9), false],
  ["has records beside an empty log", log(1), log(0, -1, -1), true],
  ["has deleted more than the other has", log(10, -1, -1), log(9), true],
])("a log that %s", (_, longer, shorter, expected) => {
  expect(continues(longer, shorter)).toBe(expected);
});

/** Brokers 1, 2 and 3 have the replicas, and have crashed together. Broker 1 was the leader. */
function crashed(flush: string, config = {}) {
  const cluster = TestCluster.of(4);
  cluster.create("t", { replicas: 3, config: { flush, ...config } });
  const moveTo = (replicas: number[]) =>
    cluster.run("alterPartitionReassignments", {
      topics: [{ name: "t", replicationFactor: -1, partitions: [{ partition: 0, replicas }] }],
    });
  moveTo([1, 2, 3]);
  cluster.alterIsr("t", cluster.partition("t").replicas);
  cluster.run("balanceLeaders", null);
  const back = (nodeId: number, endOffset?: number, isAfterUncleanStop = true) => {
    const { topicId } = cluster.partition("t");
    const ends = endOffset === undefined ? [] : [{ partition: 0, ...log(endOffset) }];
    const logEnds = [{ topicId, partitions: ends }];
    cluster.register(nodeId, { state: { isAfterUncleanStop, logEnds } });
  };
  const backDamaged = (nodeId: number) => {
    const damagedLogs = [{ topicId: cluster.partition("t").topicId, partitions: [0] }];
    cluster.register(nodeId, { state: { isAfterUncleanStop: true, damagedLogs } });
  };
  const state = () => {
    const { eligibleLeaderReplicas: eligible, isr, leader } = cluster.partition("t");
    return { leader, isr: isr.toSorted(), eligible };
  };
  /** The broker runs, and has all the metadata. */
  const hear = (nodeId: number) => {
    const metadataOffset = cluster.records.length;
    cluster.run("brokerHeartbeat", { ...cluster.incarnation(nodeId), metadataOffset });
  };
  return { back, backDamaged, cluster, hear, moveTo, state };
}

describe("after a crash of all with flush=os", () => {
  it.each([
    { ends: [10, 10, 10], leader: 3 },
    { ends: [10, 9, 8], leader: 1 },
    { ends: [8, 10, 9], leader: 2 },
    { ends: [10, 10, 8], leader: 1 },
    { ends: [undefined, 9, 8], leader: 2 },
    { ends: [10, 10, undefined], leader: 3 },
  ])("broker $leader leads if the logs return with the ends $ends", ({ ends, leader }) => {
    const { back, state } = crashed("os");
    for (const [index, end] of ends.entries()) {
      back(index + 1, end);
    }
    expect(state()).toMatchObject({ leader, isr: [leader] });
  });

  it("waits for the longest log, and compares again if its broker has crashed once more", () => {
    const { back, cluster, state } = crashed("os");
    back(1, 10);
    back(2, 9);
    cluster.fence(1);
    back(3, 8);
    expect(state()).toEqual({ leader: -1, isr: [], eligible: [1] });
    back(1, 7);
    expect(state()).toMatchObject({ leader: 2, isr: [2] });
  });

  it("ignores the report of a disk that has been replaced since", () => {
    const { back, cluster, state } = crashed("os");
    back(1, 10);
    cluster.fence(1);
    cluster.register(1, { disk: 1 });
    back(2, 9);
    back(3, 8);
    expect(state().leader).toBe(2);
  });

  it("compares the last replica's own disk, which returns after a start on an empty one", () => {
    const { back, cluster, state } = crashed("os");
    back(1, 10);
    back(2, 9);
    cluster.fence(3);
    cluster.register(3, { disk: 1 });
    expect(state().leader).toBe(-1);
    cluster.fence(3);
    back(3, 8);
    expect(state().leader).toBe(1);
  });

  it("ignores a report if a complete replica has run since, which that log may have followed", () => {
    const { back, hear, state } = crashed("os");
    back(1, 11);
    hear(2);
    back(2, 10);
    back(3, 10);
    expect(state().leader).toBe(3);
  });

  it("compares the winner again if it returns with less, even after a clean stop", () => {
    const { back, cluster, state } = crashed("os");
    back(1, 10);
    back(2, 9);
    cluster.fence(1);
    back(3, 8);
    back(1, 0, false);
    expect(state().leader).toBe(2);
  });

  it("ignores a replica that was out of sync, and so may have missed a deletion", () => {
    const { back, cluster, state } = crashed("os");
    cluster.fence(1, 2, 3);
    back(1, 11);
    back(2, 10);
    back(3, 10);
    expect(state().leader).toBe(3);
  });

  describe.each([
    { log: "on a new disk", start: ({ cluster }) => cluster.register(1, { disk: 1 }) },
    { log: "with a damaged log", start: ({ backDamaged }) => backDamaged(1) },
    { log: "without its log", start: ({ back }) => back(1) },
  ])("elects the next longest log if the winner returns $log", ({ start }) => {
    it.each([
      { winner: "was fenced before its election", isHeard: false, isFenced: true },
      { winner: "has sent a heartbeat before", isHeard: true, isFenced: true },
      { winner: "was elected before it was fenced", isHeard: true, isFenced: false },
    ])("and $winner", ({ isFenced, isHeard }) => {
      const world = crashed("os");
      world.back(1, 11);
      world.back(2, 10);
      if (isHeard) {
        world.hear(1);
      }
      if (isFenced) {
        world.cluster.fence(1);
      }
      world.back(3, 9);
      world.cluster.fence(1);
      start(world);
      expect(world.state()).toMatchObject({ leader: 2, isr: [2] });
    });
  });

  it("elects the longest log if the last replica is damaged", () => {
    const { back, backDamaged, state } = crashed("os");
    back(1, 9);
    back(2, 10);
    backDamaged(3);
    expect(state()).toEqual({ leader: 2, isr: [2], eligible: [] });
  });

  it("expects the winners' logs to be there at their next start", () => {
    const { back, cluster } = crashed("os");
    back(1, 10);
    back(2, 10);
    back(3, 9);
    expect(cluster.partition("t").replicasWithLog).toEqual([1, 2]);
  });

  it("forgets the report of a replica that a move removes", () => {
    const { back, moveTo, state } = crashed("os", { "min.insync.replicas": "1" });
    back(2, 10);
    back(3, 8);
    moveTo([2, 3]);
    back(1, 9);
    back(2, 5);
    expect(state()).toMatchObject({ leader: 3, isr: [3] });
  });

  it("says in its health why the last replica is awaited", () => {
    const { back, cluster } = crashed("os");
    back(1, 10);
    back(2, 10);
    cluster.fence(3);
    expect(JSON.stringify(clusterProblems(cluster.image))).toContain(
      "start broker 3, whose log may have records that the others lack.",
    );
  });

  it("prefers the longest log that is there in an unclean election", () => {
    const { back, cluster, state } = crashed("os");
    back(1, 11);
    back(2, 2);
    cluster.fence(1);
    back(3, 10);
    cluster.run("electLeaders", { electionType: "unclean", topics: null });
    expect(state().leader).toBe(3);
  });

  it("prefers a log that has deleted more than the other has in an unclean election", () => {
    const { back, cluster, state } = crashed("os");
    const partitions = [{ partition: 0, ...log(10, -1, -1) }];
    const logEnds = [{ topicId: cluster.partition("t").topicId, partitions }];
    back(1, 5);
    cluster.register(2, { state: { isAfterUncleanStop: true, logEnds } });
    cluster.fence(3);
    cluster.run("electLeaders", { electionType: "unclean", topics: null });
    expect(state().leader).toBe(2);
  });

  it("stores the reports, until a leader asks for an ISR", () => {
    const { back, cluster } = crashed("os");
    back(1, 2 ** 40);
    const stored = cluster.records.findLast(({ kind }) => kind === "partitionChange");
    expect(decodeMetadataRecord(encodeMetadataRecord(stored)).body).toMatchObject({
      reportedLogs: [{ ...cluster.incarnation(1), ...log(2 ** 40) }],
    });
    cluster.alterIsr("t", [2, 3]);
    expect(cluster.partition("t").reportedLogs).toBeUndefined();
  });
});

describe("after a crash of all with flush=sync", () => {
  const orders = ["123", "132", "213", "231", "312", "321"];

  it.each(orders)("equal logs keep the ISR and the leader, in the order %s", (order) => {
    const { back, cluster, state } = crashed("sync");
    for (const nodeId of order) {
      back(Number(nodeId), 10);
    }
    expect(state()).toEqual({ leader: 1, isr: [1, 2, 3], eligible: [] });
    expect(cluster.partition("t").reportedLogs).toBeUndefined();
  });

  it.each(orders)("an old copy leaves the ISR, in the order %s", (order) => {
    const { back, state } = crashed("sync");
    for (const nodeId of order) {
      back(Number(nodeId), nodeId === "1" ? 5 : 10);
    }
    expect(state()).toEqual({ leader: 2, isr: [2, 3], eligible: [] });
  });

  it.each(orders)("a damaged log neither leads nor stays in sync, in the order %s", (order) => {
    const { back, backDamaged, state } = crashed("sync");
    for (const nodeId of order) {
      (nodeId === "1" ? backDamaged : back)(Number(nodeId), 10);
    }
    expect(state()).toEqual({ leader: 2, isr: [2, 3], eligible: [] });
  });

  it("the last complete replica leads although it is damaged", () => {
    const { backDamaged, state } = crashed("sync");
    for (const nodeId of [1, 2, 3]) {
      backDamaged(nodeId);
    }
    expect(state()).toEqual({ leader: 3, isr: [3], eligible: [] });
  });

  it("two brokers go on when the session of the third has ended", () => {
    const { back, cluster, state } = crashed("sync");
    back(1, 5);
    back(2, 10);
    cluster.fence(3);
    expect(state()).toMatchObject({ leader: 2, isr: [2] });
  });

  it("a replica that has kept running leads before one that has restarted", () => {
    const { back, cluster, state } = crashed("sync");
    back(1, 5);
    cluster.fence(2);
    expect(state().leader).toBe(3);
  });

  it("a recovering replica leads before one that has restarted", () => {
    const { back, cluster, state } = crashed("sync");
    for (const nodeId of [2, 3]) {
      cluster.run("setFault", { ...cluster.incarnation(nodeId), fault: RECOVERING });
    }
    back(1, 5);
    expect(state().leader).toBe(2);
  });

  it("a broker that has run since another's report is not compared with it", () => {
    const { back, hear, state } = crashed("sync");
    back(2, 5);
    hear(3);
    back(3, 10);
    expect(state()).toEqual({ leader: 1, isr: [1, 2, 3], eligible: [] });
  });

  it.each([
    { hasWorked: false, expected: { leader: 1, isr: [1], eligible: [2] } },
    { hasWorked: true, expected: { leader: 2, isr: [2], eligible: [1] } },
  ])("a longer eligible log replaces only a leader that has not worked: %j", (row) => {
    const { back, cluster, state } = crashed("sync");
    cluster.fence(3, 2, 1);
    back(2, 10);
    if (row.hasWorked) {
      cluster.alterIsr("t", [2]);
    }
    back(1, 11);
    expect(state()).toEqual(row.expected);
  });
});

it("a leader that restarts alone leads again when its successor has checked its log", () => {
  const { back, cluster, state } = crashed("sync");
  back(1, 10);
  const topics = [{ name: "t", partitions: null }];
  expect(cluster.run("electLeaders", { electionType: "preferred", topics })).toMatchObject([
    { leader: 2, message: "broker 1 has restarted, and the leader has not checked its log yet" },
  ]);
  cluster.alterIsr("t", [1, 2, 3]);
  for (let second = 0; second < 10; second++) {
    cluster.heartbeat(1, 2, 3);
    cluster.advance(1000);
  }
  expect(state()).toEqual({ leader: 1, isr: [1, 2, 3], eligible: [] });
});
