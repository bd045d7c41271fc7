import { MillraceError } from "@millrace/protocol";
import { expect, it, vi } from "vitest";
import { MergedJoins } from "./merged-joins.js";

const producer = { producerId: 7, epoch: 1, owner: "ann" };
const at = (partition, topicId = "a") => ({ topicId, partition });

it("sends one command for the partitions that arrive together, and names each once", async () => {
  const submit = vi.fn(async () => {});
  const joins = new MergedJoins(submit);
  await Promise.all([at(0), at(1), at(0, "b"), at(1)].map((name) => joins.join(producer, name)));
  const partitions = [
    { topicId: "a", partitions: [0, 1] },
    { topicId: "b", partitions: [0] },
  ];
  expect(submit.mock.calls).toEqual([[{ kind: "join", ...producer, partitions }]]);
});

it("adds nothing to a command that is on its way", async () => {
  const submit = vi.fn(() => new Promise(() => {}));
  const joins = new MergedJoins(submit);
  for (const partition of [0, 1]) {
    void joins.join(producer, at(partition));
    await Promise.resolve();
  }
  expect(submit.mock.calls.map(([{ partitions }]) => partitions[0].partitions)).toEqual([[0], [1]]);
});

it.each([{ producerId: 8 }, { epoch: 0 }, { owner: "bob" }])("keeps %o apart", async (other) => {
  const submit = vi.fn(async () => {});
  const joins = new MergedJoins(submit);
  await Promise.all([joins.join(producer, at(0)), joins.join({ ...producer, ...other }, at(1))]);
  expect(submit.mock.calls).toMatchObject([[producer], [other]]);
});

it.each([
  ["INVALID_TXN_STATE", ["fulfilled", "rejected"]],
  ["INVALID_PRODUCER_EPOCH", ["rejected", "rejected"]],
])("gives %s to the partitions that it concerns", async (code, expected) => {
  const joins = new MergedJoins(({ partitions }) =>
    partitions[0].partitions.includes(1)
      ? Promise.reject(new MillraceError(code))
      : Promise.resolve(),
  );
  const outcomes = await Promise.allSettled([0, 1].map((each) => joins.join(producer, at(each))));
  expect(outcomes.map(({ status }) => status)).toEqual(expected);
});
