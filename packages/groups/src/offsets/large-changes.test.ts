// Changes of offsets whose records exceed one batch of the coordinator's log.

import { expect, it } from "vitest";
import { brokerWith, topicIdOf } from "../test-support/model-broker.js";

const PARTITIONS = 4_000;
const groupId = "g".repeat(249);
const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({
  topicId: topicIdOf("a"),
  partition,
  offset: 7,
  epoch: -1,
  leaderEpoch: 0,
  metadata: null,
  progress: null,
}));

async function commit(broker, transaction) {
  const request = { groupId, memberId: null, partitions };
  const { error } = await broker.settle(
    broker.groups.commit(request, broker.connect(), transaction),
  );
  expect(error).toBeUndefined();
}

async function storedAfterFailover({ log, runtime }) {
  log.changeLeader();
  const next = await brokerWith({ a: PARTITIONS }, { log, runtime });
  const request = { groupId, partitions: null, withProgress: true };
  const { answer } = await next.settle(next.groups.fetchOffsets(request));
  return answer.partitions.filter(({ offset }) => offset === 7).length;
}

it("stores all offsets of a commit", async () => {
  const broker = await brokerWith({ a: PARTITIONS });
  await commit(broker);
  expect(await storedAfterFailover(broker)).toBe(PARTITIONS);
});

it("stores all offsets of a committed transaction", async () => {
  const broker = await brokerWith({ a: PARTITIONS });
  await commit(broker, { producerId: 7, epoch: 0 });
  const end = { producerId: 7, epoch: 1, keepsEpoch: false, isCommit: true };
  expect((await broker.settle(broker.groups.transactionEnded(end))).error).toBeUndefined();
  expect(await storedAfterFailover(broker)).toBe(PARTITIONS);
});
