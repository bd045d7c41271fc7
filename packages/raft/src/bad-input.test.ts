// Messages that a sound leader does not send, and a caller that breaks the order of inputs.

import { expect, it } from "vitest";
import { Following } from "./following.js";
import { Raft } from "./raft.js";

const [leader, self] = [1, 2].map((nodeId) => ({ nodeId, directoryId: `disk-${nodeId}` }));
const log = {
  startOffset: 0,
  endOffset: 10,
  writtenOffset: 10,
  flushedOffset: 10,
  epochs: [{ epoch: 2, startOffset: 0 }],
  voters: [{ offset: 0, voters: [leader, self] }],
};
const own = { log, committedOffset: 5 };
const message = {
  kind: "append",
  term: 3,
  fromOffset: 10,
  previousEpoch: 2,
  toOffset: 20,
  committedOffset: 20,
  acknowledgedOffset: 0,
  sentAtMs: 0,
};
const batch = { baseOffset: 10, endOffset: 20, epoch: 3 };

it.each([
  ["leaves a hole", { baseOffset: 11 }],
  ["is of a later term than its message", { epoch: 4 }],
])("a follower ignores a batch that %s", (_, change) => {
  const following = new Following(3, leader, 0);
  expect(following.append(message, [{ ...batch, ...change }], own)).toEqual({});
  expect(following.append(message, [batch], own)).toEqual({ appendFrom: 10 });
});

it("a follower replaces no committed entry", () => {
  const following = new Following(3, leader, 0);
  const replace = () =>
    following.append({ ...message, fromOffset: 4 }, [{ ...batch, baseOffset: 4 }], own);
  expect(replace).toThrow("without a committed entry");
});

it("a follower offers no common place before its committed offset", () => {
  const following = new Following(3, leader, 0);
  following.hear(0, 0);
  following.append({ ...message, previousEpoch: 1 }, [], own);
  expect(following.answer(log)).toMatchObject({ isMatching: false, log: { endOffset: 5 } });
});

it("a node that has changed its log takes no input before the new log", () => {
  const random = { float: () => 0, below: () => 0 };
  const raft = new Raft({ self, stored: { term: 3, votedFor: null }, log, random, nowMs: 0 });
  raft.step({ from: leader, to: self, message, batches: [batch] }, 0);
  expect(() => raft.step({ time: true }, 0)).toThrow("the next input is the log");
});

it("a leader sets no timer until it has a follower", () => {
  const random = { float: () => 0, below: () => 0 };
  const withVoters = (...voters) => ({ ...log, voters: [{ offset: 0, voters }] });
  const stored = { term: 3, votedFor: null };
  const raft = new Raft({ self, stored, log: withVoters(self), random, nowMs: 0 });
  let output = raft.step({ time: true }, 0);
  while (output.store !== undefined) {
    output = raft.step({ stored: output.store }, 0);
  }
  expect(output.wakeAtMs).toBe(Number.POSITIVE_INFINITY);
  expect(raft.step({ log: withVoters(self, leader) }, 60_000).wakeAtMs).toBeLessThan(61_000);
});
