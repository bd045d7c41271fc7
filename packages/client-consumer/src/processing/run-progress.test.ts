import { encodeOffsetProgress } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { ReadEpochs } from "../partitions/read-epochs.js";
import { FoundProgress, progressOf } from "./run-progress.js";

const at = (processedPosition: number) => ({ processedPosition, epochs: new ReadEpochs() });

/** Taken in by the second member: record 0 runs, and the others up to 4 were done before. */
const tasks = [0, 1, 2, 3, 4].map((offset) => ({
  record: { offset },
  attempts: 0,
  state: offset === 0 ? "running" : "done",
}));

it("still says that records are done of which a member has taken in only some", () => {
  const first = new FoundProgress(0, {
    done: [{ open: 1, done: 59 }],
    attempts: [],
    isRunning: false,
  });
  const third = new FoundProgress(0, { ...progressOf(at(0), tasks, first), isRunning: false });
  const done = Array.from({ length: 62 }, (_, offset) => offset).filter((offset) =>
    third.isDone(offset),
  );
  expect([done.length, done.at(0), done.at(-1)]).toEqual([59, 1, 59]);
});

it("keeps the rest of a range in which the processed position stands", () => {
  const found = new FoundProgress(10, {
    done: [{ open: 0, done: 20 }],
    attempts: [],
    isRunning: false,
  });
  expect(progressOf(at(15), [], found).done).toEqual([{ open: 0, done: 15 }]);
});

it("forgets nothing, however much each of a row of members took in before it ended", async () => {
  const member = fc.record({ taken: fc.nat(30), finished: fc.array(fc.nat(29)) });
  await fc.assert(
    fc.property(fc.array(member, { minLength: 1, maxLength: 6 }), (members) => {
      const done = new Set<number>();
      let start = 0;
      let found: FoundProgress | undefined;
      for (const { taken, finished } of members) {
        const took = Array.from({ length: taken }, (_, index) => start + index);
        for (const offset of took.filter((_, index) => finished.includes(index))) {
          done.add(offset);
        }
        while (done.has(start)) {
          start++;
        }
        const left = took
          .filter((offset) => offset >= start)
          .map((offset) => ({
            record: { offset },
            attempts: 0,
            state: done.has(offset) ? "done" : "waiting",
          }));
        found = new FoundProgress(start, {
          ...progressOf(at(start), left, found),
          isRunning: false,
        });
        const known = Array.from({ length: 200 }, (_, index) => start + index);
        expect(known.filter((offset) => found?.isDone(offset))).toEqual(
          known.filter((offset) => done.has(offset)),
        );
      }
    }),
  );
});

it("keeps every done range of 4,000 open records, and reports attempt counts that do not fit", () => {
  const tasks = Array.from({ length: 8_000 }, (_, index) => ({
    record: { offset: index * 100_000 },
    attempts: 70_000,
    state: index % 2 === 0 ? "resting" : "done",
  }));
  let isCut = false;
  const progress = progressOf(at(0), tasks, undefined, () => {
    isCut = true;
  });
  expect(progress.done).toHaveLength(4_000);
  expect(isCut).toBe(true);
  expect(encodeOffsetProgress({ ...progress, isRunning: true }).length).toBeLessThanOrEqual(65_536);
});
