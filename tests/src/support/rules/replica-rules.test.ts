import { describe, expect, it } from "vitest";
import { ReplicaRules, type ReplicaState } from "./replica-rules.js";

const state = (nodeId: number, change: Partial<ReplicaState> = {}): ReplicaState => ({
  nodeId,
  topic: "t",
  partition: 0,
  isLeader: nodeId === 1,
  leaderEpoch: 4,
  logEndOffset: 10,
  flushedOffset: 10,
  highWatermark: 8,
  ...change,
});

/** What is wrong after these changes. */
function judge(...states: readonly ReplicaState[]): readonly string[] {
  const rules = new ReplicaRules(1);
  for (const each of states) {
    rules.changed(each);
  }
  return rules.problems;
}

describe("the rules for replicas", () => {
  it("allow a cut down to the high watermark, and none below", () => {
    expect(judge(state(2), state(2, { logEndOffset: 8 }))).toEqual([]);
    expect(judge(state(2), state(2, { logEndOffset: 7, highWatermark: 7 }))).toEqual([
      "t-0: node 2 cut its log to 7, though all below 8 is committed",
    ]);
  });

  it("allow a follower to claim less than it has synced, and no more", () => {
    const rules = new ReplicaRules(1);
    for (const claimedOffset of [-1, 10, 11]) {
      rules.claimed({ ...state(2), claimedOffset });
    }
    expect(rules.problems).toEqual([
      "t-0: broker 2 claims to have synced to 11, and has synced to 10",
    ]);
  });

  it("allow one leader for each epoch", () => {
    expect(judge(state(1), state(2, { isLeader: true, leaderEpoch: 5 }))).toEqual([]);
    expect(judge(state(1), state(2, { isLeader: true }))).toEqual([
      "t-0: nodes 1 and 2 both lead in epoch 4",
    ]);
  });

  it("allow a lower high watermark to a new leader only", () => {
    const lower = { isLeader: true, highWatermark: 7 };
    expect(judge(state(1), state(2, { ...lower, leaderEpoch: 5 }))).toEqual([]);
    expect(judge(state(1), state(1, lower))).toEqual([
      "t-0: the high watermark of epoch 4 went back from 8 to 7",
    ]);
  });

  it("count the replicas that have synced what is committed", () => {
    const rules = new ReplicaRules(2);
    rules.changed(state(2, { flushedOffset: 9 }));
    rules.changed(state(1, { highWatermark: 9 }));
    expect(rules.problems).toEqual([]);
    rules.changed(state(1, { highWatermark: 10 }));
    expect(rules.problems).toEqual([
      "t-0: all below 10 counts as committed, and is synced on 1 replicas (node 2 to 9, node 1 to 10)",
    ]);
  });

  it("do not hold a node to what its disk lost", () => {
    const rules = new ReplicaRules(1);
    rules.changed(state(2));
    rules.diskLost(2);
    rules.changed(state(2, { logEndOffset: 0, flushedOffset: 0, highWatermark: 0 }));
    expect(rules.problems).toEqual([]);
  });
});
