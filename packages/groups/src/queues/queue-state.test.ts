import { queueStateSteps as steps } from "@millrace/protocol";
import { expect, it } from "vitest";
import { GROUP_BYTES } from "../state/size.js";
import { brokerWith, topicIdOf } from "../test-support/model-broker.js";
import { TestMember } from "../test-support/test-member.js";
import { mirroredDefaults as defaults } from "./queue-state.js";

const topicId = topicIdOf("a");
const at = (offset) => ({ offset, progress: null });

async function withQueue(config = {}) {
  const broker = await brokerWith({ a: 2 }, { config });
  await broker.settle(broker.groups.createQueue("g", defaults));
  const request = { groupId: "g", topicId, partition: 0, leaderEpoch: 1, position: at(0) };
  const ask = (step, rest = {}) =>
    broker.settle(broker.groups.queueState({ ...request, step, ...rest }));
  const stored = async (rest = {}) => (await ask(steps.read, rest)).answer.position;
  return { ask, broker, stored };
}

it("refuses the claim of a former leader, and keeps that of the newer one", async () => {
  const { ask } = await withQueue();
  const { stateEpoch } = (await ask(steps.claim, { leaderEpoch: 2 })).answer;
  expect(await ask(steps.claim, { leaderEpoch: 1 })).toEqual({ error: "FENCED_LEADER_EPOCH" });
  expect((await ask(steps.read)).answer.stateEpoch).toBe(stateEpoch);
});

it("ignores a write that a later one has overtaken", async () => {
  const { ask, stored } = await withQueue();
  const { stateEpoch } = (await ask(steps.claim)).answer;
  await ask(steps.write, { stateEpoch, sequence: 2, position: at(20) });
  await ask(steps.write, { stateEpoch, sequence: 1, position: at(10) });
  expect(await stored()).toMatchObject(at(20));
});

it("keeps the leader epoch of the position until a new leader has written one", async () => {
  const { ask } = await withQueue();
  await ask(steps.claim);
  await ask(steps.claim, { leaderEpoch: 2 });
  const { answer } = await ask(steps.claim, { leaderEpoch: 3 });
  expect(answer).toMatchObject({ formerLeaderEpoch: 2, positionEpoch: 1 });
  const { stateEpoch } = answer;
  await ask(steps.write, { leaderEpoch: 3, stateEpoch, sequence: 1, position: at(20) });
  const written = (await ask(steps.read)).answer;
  expect([written.formerLeaderEpoch, written.positionEpoch]).toEqual([3, undefined]);
});

it("refuses new queues and partitions when memory is full, but no new leader", async () => {
  const { ask, broker } = await withQueue({ stateBytesMax: GROUP_BYTES + 1_000 });
  const full = { error: "THROTTLING_QUOTA_EXCEEDED" };
  await ask(steps.claim);
  expect(await ask(steps.claim, { partition: 1 })).toEqual(full);
  expect(await broker.settle(broker.groups.createQueue("other", defaults))).toEqual(full);
  expect((await ask(steps.claim, { leaderEpoch: 2 })).answer?.formerLeaderEpoch).toBe(1);
});

it("refuses a consumer's commit to a queue", async () => {
  const { broker, stored } = await withQueue();
  expect(await new TestMember(broker, "x").commit("a0", 5)).toBe("INCONSISTENT_GROUP_PROTOCOL");
  expect(await stored()).toBeNull();
});

it("restores only the offset of a consumer group whose name is a queue's now", async () => {
  const { broker, stored } = await withQueue();
  const offsets = [
    { partition: 0, offset: 5, metadata: "7.1", positionEpoch: -1, progress: Uint8Array.of(1) },
  ];
  await broker.settle(broker.groups.restoreOffsets({ groupId: "g", topicId, offsets }));
  expect(await stored()).toMatchObject({ offset: 5, metadata: null, progress: null });
});

it("creates a queue that is reset before its first worker", async () => {
  const { broker, stored } = await withQueue();
  const partitions = [{ topicId, partition: 0, offset: 5 }];
  await broker.settle(broker.groups.resetQueue({ groupId: "new", defaults, partitions }));
  expect(await stored({ groupId: "new" })).toMatchObject(at(5));
});

it("deletes the bucket of a rate limit", async () => {
  const { broker } = await withQueue();
  await broker.settle(broker.groups.queueBucket("g", 500));
  expect(await broker.settle(broker.groups.queueBucket("g", null))).toEqual({ answer: 500 });
  expect(await broker.settle(broker.groups.queueBucket("g"))).toEqual({ answer: null });
});
