import { expect, it } from "vitest";
import { JobNotes } from "./job-notes.js";

const place = () => ({
  topicId: "t",
  partition: 0,
  leaderEpoch: 1,
  isLeading: true,
  isRemoved: false,
});
const failure = { error: "x".repeat(400), failedAt: 1 };
const one = (offset) => ({ first: offset, last: offset });

it("takes the room for a failing queue from that queue's oldest notes", () => {
  const all = new JobNotes(100_000);
  const [quiet, failing] = [all.of("quiet", place()), all.of("failing", place())];
  quiet.setFailure(0, failure);
  for (let offset = 0; offset < 1_000; offset++) {
    failing.setFailure(offset, failure);
  }
  expect(all.bytes).toBeLessThanOrEqual(100_000);
  expect([quiet.get(0), failing.get(0), failing.get(999)]).toEqual([failure, undefined, failure]);
});

it("keeps an error until the job ends, and a progress until the attempt ends", () => {
  const all = new JobNotes();
  const notes = all.of("queue", place());
  notes.setFailure(0, failure);
  notes.setProgress(0, "40");
  expect(notes.get(0)).toEqual({ ...failure, progress: "40" });
  notes.endAttempt(one(0), false);
  expect(notes.get(0)).toEqual(failure);
  notes.endAttempt(one(0), true);
  expect(all.bytes).toBe(0);
});

it("shows no note under another leader epoch, in which the offset may have another record", () => {
  const all = new JobNotes();
  const partition = place();
  all.of("queue", partition).setFailure(0, failure);
  partition.leaderEpoch += 1;
  expect(all.of("queue", partition).get(0)).toBeUndefined();
  all.dropOutdated();
  expect(all.bytes).toBe(0);
});
