// Offsets that Kafka's clients commit in transactions.

import { errorName } from "@millrace/protocol";
import { expect, it } from "vitest";
import { brokerWith, type ModelBroker, topicIdOf } from "../test-support/model-broker.js";
import { converge, TestMember } from "../test-support/test-member.js";

const groupId = "g";
const topicId = topicIdOf("a");
const first = { producerId: 7, epoch: 0 };
const end = { producerId: 7, epoch: 1, keepsEpoch: false, isCommit: true };

async function commit(
  broker: ModelBroker,
  offset: number,
  transaction: typeof first | undefined,
): Promise<string> {
  const committed = { topicId, partition: 0, epoch: -1, leaderEpoch: 0, metadata: null };
  const request = {
    groupId,
    memberId: null,
    partitions: [{ ...committed, offset, progress: null }],
  };
  const asked = broker.groups.commit(request, broker.connect(), transaction);
  const { answer, error } = await broker.settle(asked);
  return error ?? errorName(answer?.partitions[0]?.errorCode ?? -1);
}

/** What who takes over the partition is told, and what others see. */
async function offsets(broker: ModelBroker): Promise<readonly (number | undefined)[]> {
  const found = [true, false].map(async (withProgress) => {
    const request = { groupId, partitions: [{ topicId, partition: 0 }], withProgress };
    return (await broker.settle(broker.groups.fetchOffsets(request))).answer?.partitions[0]?.offset;
  });
  return Promise.all(found);
}

it("the last of several in one transaction counts, now and after a failover (redpanda#31483)", async () => {
  const broker = await brokerWith({ a: 1 });
  await commit(broker, 3, undefined);
  for (const offset of [9, 5, 7]) {
    expect(await commit(broker, offset, first)).toBe("NONE");
  }
  expect(await offsets(broker)).toEqual([-1, 3]);
  const next = async (): Promise<ModelBroker> => {
    broker.log.changeLeader();
    return brokerWith({ a: 1 }, { log: broker.log, runtime: broker.runtime });
  };
  const second = await next();
  expect(await offsets(second)).toEqual([-1, 3]);
  await second.settle(second.groups.transactionEnded(end));
  expect(await offsets(second)).toEqual([7, 7]);
  expect(await offsets(await next())).toEqual([7, 7]);
});

it("what comes after the end of its transaction is refused, and an end that comes twice ends no other", async () => {
  const broker = await brokerWith({ a: 1 });
  await commit(broker, 3, first);
  await broker.settle(broker.groups.transactionEnded({ ...end, isCommit: false }));
  expect(await offsets(broker)).toEqual([-1, -1]);
  expect(await commit(broker, 4, first)).toBe("INVALID_TXN_STATE");
  expect(await commit(broker, 5, { ...first, epoch: 1 })).toBe("NONE");
  await broker.settle(broker.groups.transactionEnded(end));
  expect(await offsets(broker)).toEqual([-1, -1]);
});

it("older clients do not say which member they are, and commit all the same", async () => {
  const broker = await brokerWith({ a: 1 });
  await converge(new TestMember(broker, "x"));
  expect(await commit(broker, 5, undefined)).toBe("NON_EMPTY_GROUP");
  expect(await commit(broker, 5, first)).toBe("NONE");
});

it("a group that is deleted takes them along", async () => {
  const broker = await brokerWith({ a: 1 });
  await commit(broker, 5, first);
  await broker.settle(broker.groups.delete(groupId));
  await broker.settle(broker.groups.transactionEnded(end));
  expect(await offsets(broker)).toEqual([-1, -1]);
  expect((await broker.settle(broker.groups.list())).answer?.groups).toEqual([]);
});

it("remembers the ends of the latest 10,000 producers", async () => {
  const broker = await brokerWith({ a: 1 });
  for (let producerId = 0; producerId <= 10_000; producerId++) {
    await broker.groups.transactionEnded({ ...end, producerId });
  }
  expect(await commit(broker, 5, { producerId: 1, epoch: 0 })).toBe("INVALID_TXN_STATE");
  expect(await commit(broker, 5, { producerId: 0, epoch: 0 })).toBe("NONE");
});
