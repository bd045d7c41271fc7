import { expect, it } from "vitest";
import { Leadership } from "./leadership.js";

it("has caught up once its high watermark covers the log with which it began", () => {
  const partition = {
    replicas: [1],
    isr: [1],
    eligibleLeaderReplicas: [],
    leaderEpoch: 2,
    partitionEpoch: 2,
  };
  const start = { startOffset: 10, highWatermark: 7, minInsyncReplicas: 1 };
  const leadership = new Leadership({ nodeId: 1, partition, ...start });
  leadership.ownLog({ flushedOffset: 9, endOffset: 10 });
  expect([leadership.highWatermark, leadership.isCaughtUp]).toEqual([9, false]);
  leadership.ownLog({ flushedOffset: 10, endOffset: 10 });
  expect([leadership.highWatermark, leadership.isCaughtUp]).toEqual([10, true]);
});

// Found by seed 52167523 of the replication simulation.
it.each([
  { heir: "late replicas if all are late", offsetOfSecond: 7, isr: [2, 3] },
  { heir: "a replica that keeps up rather than a late one", offsetOfSecond: 10, isr: [2] },
  { heir: "the controller's choice if one is eligible", offsetOfSecond: 7, isr: [], eligible: [4] },
])("with a damaged log, hands over to $heir", ({ offsetOfSecond, isr, eligible = [] }) => {
  const partition = {
    replicas: [1, 2, 3, ...eligible],
    isr: [1, 2, 3],
    eligibleLeaderReplicas: eligible,
    leaderEpoch: 2,
    partitionEpoch: 2,
  };
  const start = { startOffset: 10, highWatermark: 7, minInsyncReplicas: partition.replicas.length };
  const leadership = new Leadership({ nodeId: 1, partition, ...start });
  const session = { nodeId: 2, brokerEpoch: 1, number: 1, order: 1 };
  leadership.fetched(session, { offset: offsetOfSecond, flushedOffset: offsetOfSecond });
  for (const nowMs of [0, 5_000]) {
    leadership.checkLag({ nowMs, writtenOffset: 10, lagMaxMs: 5_000 });
  }
  leadership.ownLogIsDamaged();
  expect(leadership.propose(() => true)).toMatchObject({
    isr: isr.map((nodeId) => ({ nodeId })),
    damaged: [1],
  });
});

it("with a damaged log, lets no replica join, and none discard its own damaged log", () => {
  const partition = {
    replicas: [1, 2, 3, 4],
    isr: [1, 2],
    eligibleLeaderReplicas: [],
    leaderEpoch: 2,
    partitionEpoch: 2,
  };
  const start = { startOffset: 5, highWatermark: 5, minInsyncReplicas: 2 };
  const leadership = new Leadership({ nodeId: 1, partition, ...start });
  const sessionOf = (nodeId: number) => ({ nodeId, brokerEpoch: 1, number: 1, order: 1 });
  leadership.fetched(sessionOf(3), { offset: 5, flushedOffset: 5 });
  leadership.flushed(sessionOf(4), -1);
  expect(leadership.mayStartAnew(4)).toBe(true);
  leadership.ownLogIsDamaged();
  expect(leadership.mayStartAnew(4)).toBe(false);
  expect(leadership.propose(() => true)).toMatchObject({ isr: [{ nodeId: 2 }], damaged: [1] });
});

it.each([
  { follower: "lacks committed records", offset: 6, proposal: { isr: [1, 3], damaged: [2] } },
  { follower: "has all committed records", offset: 7 },
  { follower: "has restarted, and may lack some", offset: 9, reportedLogs: [{ nodeId: 2 }] },
  {
    follower: "has restarted, and has all",
    offset: 10,
    reportedLogs: [{ nodeId: 2 }],
    proposal: { isr: [1, 2, 3], damaged: [] },
  },
])("proposes $proposal if a follower $follower", ({ offset, proposal, reportedLogs }) => {
  const partition = {
    replicas: [1, 2, 3],
    isr: [1, 2, 3],
    eligibleLeaderReplicas: [],
    leaderEpoch: 2,
    partitionEpoch: 2,
    reportedLogs,
  };
  const start = { startOffset: 10, highWatermark: 7, minInsyncReplicas: 2 };
  const leadership = new Leadership({ nodeId: 1, partition, ...start });
  const session = { nodeId: 2, brokerEpoch: 1, number: 1, order: 1 };
  leadership.fetched(session, { offset, flushedOffset: offset });
  const made = leadership.propose(() => true);
  expect(made && { isr: made.isr.map(({ nodeId }) => nodeId), damaged: made.damaged }).toEqual(
    proposal,
  );
});

it("hands over to a longer log only until its own end is confirmed, and commits nothing meanwhile", () => {
  const partition = {
    replicas: [1, 2, 3],
    isr: [1, 3],
    eligibleLeaderReplicas: [],
    leaderEpoch: 2,
    partitionEpoch: 2,
  };
  const lead = () => {
    const start = { startOffset: 10, highWatermark: 7, minInsyncReplicas: 2 };
    const leadership = new Leadership({ nodeId: 1, partition, ...start });
    leadership.ownLog({ flushedOffset: 12, endOffset: 12 });
    return leadership;
  };
  const confirm = (leadership, offset) =>
    leadership.fetched(
      { nodeId: 3, brokerEpoch: 1, number: 1, order: 1 },
      { offset, flushedOffset: offset },
    );
  const confirmed = lead();
  expect([confirmed.mayHandOverAt(9), confirmed.mayHandOverAt(10)]).toEqual([false, true]);
  confirm(confirmed, 10);
  expect(confirmed.mayHandOverAt(10)).toBe(false);

  const leadership = lead();
  leadership.handOverTo({ nodeId: 2, brokerEpoch: 5 });
  confirm(leadership, 12);
  expect(leadership.propose(() => true).isr).toEqual([{ nodeId: 2, brokerEpoch: 5 }]);
  // The successor is gone, but the controller may still take the proposal.
  expect(leadership.propose(() => false).isr.map(({ nodeId }) => nodeId)).toEqual([1, 3]);
  confirm(leadership, 12);
  expect(leadership.highWatermark).toBe(7);
  leadership.update({ ...partition, partitionEpoch: 3 });
  expect(leadership.highWatermark).toBe(12);
});
