import { CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import { expect, it, vi } from "vitest";
import { Transactions } from "./transactions.js";

const place = { topicId: "id", partition: 0 };
const marker = { producerId: 1, epoch: 0, keepsEpoch: true, coordinatorEpoch: 0, decidedAt: 5 };
const topicLedBy = (leader) => ({ name: "t", partitions: [{ leader }] });

/** `known` is the topic in this node's metadata, and `latest` is that in the controller's. */
function setUp({ known, latest }) {
  const imageOf = (topic) => ({ topicsById: new Map(topic && [["id", topic]]) });
  const controller = {
    image: imageOf(known),
    async submit() {
      controller.image = imageOf(latest);
    },
  };
  const nodes = { request: vi.fn() };
  const groups = { transactionEnded: vi.fn() };
  const partitions = { findWritable: () => ({ ok: false, error: "NOT_LEADER_OR_FOLLOWER" }) };
  const services = { controller, nodes, partitions, runtime: {} };
  return { groups, nodes, transactions: new Transactions({ local: () => ({ groups }) }, services) };
}

it.each([
  ["skips a deleted topic", undefined, []],
  ["reaches a topic that this node does not know yet", topicLedBy(2), [2]],
])("a marker %s", async (_, latest, receivers) => {
  const { nodes, transactions } = setUp({ latest });
  await transactions.mark(place, marker);
  expect(nodes.request.mock.calls.map(([nodeId]) => nodeId)).toEqual(receivers);
});

it("a marker for a partition without a leader fails at each attempt", async () => {
  const { transactions } = setUp({ known: topicLedBy(-1) });
  for (let attempt = 0; attempt < 2; attempt++) {
    await expect(transactions.mark(place, marker)).rejects.toMatchObject({
      code: "LEADER_NOT_AVAILABLE",
    });
    await expect(transactions.markHere(place, marker)).rejects.toMatchObject({
      code: "NOT_LEADER_OR_FOLLOWER",
    });
  }
});

it("a marker that arrives twice ends only one transaction", async () => {
  const { groups, transactions } = setUp({ known: { name: CONSUMER_OFFSETS_TOPIC } });
  await transactions.markHere(place, marker);
  await transactions.markHere(place, marker);
  expect(groups.transactionEnded).toHaveBeenCalledOnce();
});
