import { mergeRanges, rangesOutside } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { CountedPartitions, OpenLetters } from "./open-letters.js";

const failureAt = (offset: number) =>
  offset % 7 === 0 ? null : { queue: offset % 2 ? "odd" : "", fingerprint: offset % 10 };

const state = fc.record({
  start: fc.nat(10),
  end: fc.integer({ min: 10, max: 40 }),
  finished: fc.uniqueArray(fc.nat(45), { maxLength: 12 }),
});

it("counts as a fresh read does, however the log and the marks have changed", async () => {
  await fc.assert(
    fc.property(fc.array(state, { minLength: 1 }), (states) => {
      const letters = new OpenLetters();
      for (const { end, finished, start } of states.flatMap((it) => [
        it,
        { ...it, end: it.end + 3 },
      ])) {
        const whole = { from: start, to: end };
        letters.keep(
          rangesOutside(mergeRanges(finished.map((from) => ({ from, to: from + 1 }))), whole),
        );
        for (let at = letters.nextUnread(whole); at !== undefined; at = letters.nextUnread(whole)) {
          letters.add(at, failureAt(at));
        }
        const open = Array.from({ length: end - start }, (_, index) => start + index)
          .filter((offset) => !finished.includes(offset))
          .flatMap((offset) => failureAt(offset) ?? []);
        for (const queue of ["", "odd"]) {
          const own = open.filter((it) => queue === "" || it.queue === queue);
          const found = letters.failuresOf(queue).flatMap((it) => [...it.keys()]);
          expect(found.sort()).toEqual([...new Set(own.map((it) => it.fingerprint))].sort());
        }
        expect(letters.unreadCount).toBe(0);
      }
    }),
  );
});

it("forgets the partitions that were counted longest ago, and counts them rightly again", () => {
  const counted = new CountedPartitions();
  const whole = { from: 0, to: 10_000 };
  const count = (letters: OpenLetters): number => {
    letters.keep([whole]);
    for (let at = letters.nextUnread(whole); at !== undefined; at = letters.nextUnread(whole)) {
      letters.add(at, { queue: "", fingerprint: at });
    }
    counted.noteCount(letters);
    return letters.failuresOf("")[0].size;
  };
  const all = Array.from({ length: 22 }, () => new OpenLetters());
  for (const letters of [...all.slice(0, 20), all[0], ...all.slice(20)]) {
    count(letters);
  }
  expect(all.flatMap(({ readCount }, at) => (readCount === 0 ? at : []))).toEqual([1, 2]);
  expect([count(all[1]), all[1].unreadCount]).toEqual([10_000, 0]);
});
