import { encodeMarks, finishedRanges, HAS_RETRIES } from "@millrace/protocol";
import { expect, it } from "vitest";
import { brokerWith, topicIdOf } from "../test-support/model-broker.js";

const MARKS = "millrace-dead-letters-dead";
const marks = (...spans) => encodeMarks(spans.map(([from, to]) => ({ from, to })));
const plain = (offset) => ({ offset, progress: null });

async function after(commits, { groupId = MARKS, isCopy = false } = {}) {
  const broker = await brokerWith({ dead: 1 });
  const place = { topicId: topicIdOf("dead"), partition: 0, epoch: -1, leaderEpoch: -1 };
  let refusal = null;
  for (const commit of commits) {
    const partitions = [{ ...place, metadata: null, ...commit }];
    const request = { groupId, memberId: null, partitions, isCopy };
    const { answer } = await broker.settle(broker.groups.commit(request, broker.connect()));
    refusal = answer.partitions[0].errorMessage;
  }
  const request = { groupId, partitions: null, withProgress: true };
  const [stored] = (await broker.settle(broker.groups.fetchOffsets(request))).answer.partitions;
  const spans = finishedRanges(stored).map(({ from, to }) => [from, to]);
  return { spans: spans.join(" "), metadata: stored.metadata, refusal };
}

it.each([
  ["merges marks", [marks([0, 2], [5, 6]), marks([2, 3], [8, 9])], "0,3 5,6 8,9"],
  ["keeps marks beside fewer ones", [marks([0, 4], [5, 6]), marks()], "0,4 5,6"],
  ["merges the plain offset of an older client", [marks([5, 6]), plain(2)], "0,2 5,6"],
  ["opens letters by a reset", [marks([0, 4], [5, 6]), plain(1)], "0,1"],
  ["opens letters by a reset to the same offset", [marks([5, 6]), plain(0)], "0,0"],
])("%s", async (_, commits, spans) => {
  expect(await after(commits)).toMatchObject({ spans, refusal: null });
});

it.each([{ groupId: "billing" }, { isCopy: true }])("replaces the offsets with %o", async (how) => {
  expect((await after([marks([0, 4]), marks([5, 6])], how)).spans).toBe("0,0 5,6");
});

it("keeps the note of retries", async () => {
  const commits = [{ ...marks([0, 1]), metadata: HAS_RETRIES }, marks([0, 2])];
  expect((await after(commits)).metadata).toBe(HAS_RETRIES);
});

it("refuses marks that are unreadable, or that do not fit beside the stored ones", async () => {
  const many = (first) =>
    encodeMarks(
      Array.from({ length: 12_000 }, (_, at) => ({ from: first + 4 * at, to: first + 4 * at + 1 })),
    );
  expect((await after([many(1), many(3)])).refusal).toContain("24001 times");
  const broken = { offset: 9, progress: Uint8Array.of(255) };
  expect(await after([marks([0, 1]), broken])).toMatchObject({
    spans: "0,1",
    refusal: expect.stringContaining("cannot be merged"),
  });
});
