import { expect, it } from "vitest";
import { mirroredDefaults } from "./queues/queue-state.js";
import { brokerWith } from "./test-support/model-broker.js";
import { TestMember } from "./test-support/test-member.js";

const joinWith = (change) => (broker) =>
  broker.groups.heartbeat(
    { ...new TestMember(broker, "x").request(), ...change },
    broker.connect(),
  );
const commitTo = (groupId) => (broker) =>
  broker.groups.commit({ groupId, memberId: null, partitions: [] }, broker.connect());
const createQueue = (groupId) => (broker) => broker.groups.createQueue(groupId, mirroredDefaults);

it.each([
  ["a join without settings", joinWith({ settings: null }), "UNKNOWN_MEMBER_ID"],
  ["a join without a member id", joinWith({ memberId: "" }), "INVALID_REQUEST"],
  ["a join without a group id", joinWith({ groupId: "" }), "INVALID_GROUP_ID"],
  ["a commit without a group id", commitTo(""), "INVALID_GROUP_ID"],
  ["a queue without a name", createQueue(""), "INVALID_GROUP_ID"],
])("refuses %s, and stores nothing", async (_, ask, error) => {
  const broker = await brokerWith({ a: 1 });
  expect(await broker.settle(ask(broker))).toEqual({ error });
  expect(broker.log.endOffset).toBe(0);
});
