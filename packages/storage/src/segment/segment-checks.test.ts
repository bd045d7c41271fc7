import { expect, it } from "vitest";
import { BatchSequence } from "./batch-sequence.js";
import { LeaderEpochs } from "./leader-epochs.js";
import { OffsetIndex } from "./offset-index.js";

it.each([
  ["the next segment begins at 10", { lastOffset: 10, leaderEpoch: 2 }],
  ["below its predecessor's 2", { lastOffset: 9, leaderEpoch: 1 }],
  ["the checkpoint says 2 at most", { lastOffset: 9, leaderEpoch: 3 }],
])("refuses a batch out of sequence: %s", (problem, header) => {
  const sequence = new BatchSequence(0, new LeaderEpochs([{ epoch: 2, startOffset: 5 }]), 10);
  sequence.accept({ baseOffset: 0, lastOffset: 0, leaderEpoch: 2 });
  expect(sequence.accept({ baseOffset: 1, ...header })).toContain(problem);
  expect(sequence.nextOffset).toBe(1);
});

it("refuses an index that ends within an entry, or does not rise", () => {
  const entry = [0, 0, 0, 2, 0, 0, 0, 80];
  const problemOf = (bytes) => new OffsetIndex(0, Uint8Array.from(bytes)).problem(1_000);
  expect(problemOf([...entry, 0])).toContain("not a multiple");
  expect(problemOf([...entry, ...entry])).toBe("entry 1 does not rise");
});
