import { expect, it } from "vitest";
import { brokerWith, topicIdOf } from "../test-support/model-broker.js";

it("never expires the marks of finished dead letters", async () => {
  const broker = await brokerWith({ dead: 1 });
  const topicId = topicIdOf("dead");
  const position = { offset: 5, epoch: -1, leaderEpoch: -1, metadata: null, progress: null };
  for (const groupId of ["billing", "millrace-dead-letters-dead"]) {
    const request = {
      groupId,
      memberId: null,
      partitions: [{ topicId, partition: 0, ...position }],
    };
    await broker.settle(broker.groups.commit(request, broker.connect()));
  }
  await broker.advance(9 * 24 * 3_600_000);
  const { answer } = await broker.settle(broker.groups.list());
  expect(answer?.groups.map(({ groupId }) => groupId)).toEqual(["millrace-dead-letters-dead"]);
});
