import { expect, it } from "vitest";
import { Raft } from "./raft.js";
import type { LogState, Message, Voter } from "./types.js";

const TERM = 2;
const voter = (nodeId: number): Voter => ({ nodeId, directoryId: `disk-${nodeId}` });
const before: LogState = {
  startOffset: 0,
  endOffset: 1,
  writtenOffset: 1,
  flushedOffset: 1,
  epochs: [{ epoch: 1, startOffset: 0 }],
  voters: [{ offset: 0, voters: [1, 2, 3].map(voter) }],
};
const NOW_MS = 10_000;

function hear(raft: Raft, nodeId: number, message: Message): number {
  return raft.step({ from: voter(nodeId), to: voter(1), message }, NOW_MS).committedOffset;
}

/** Returns node 1 as the leader of three voters. It has written entries of its term up to offset 3. */
function leaderWith(log: Partial<LogState>): Raft {
  const random = { float: () => 0, below: () => 0, fill: (target: Uint8Array) => target };
  const stored = { term: 1, votedFor: null };
  const raft = new Raft({ self: voter(1), stored, log: before, random, nowMs: 0 });
  raft.step({ time: true }, NOW_MS);
  hear(raft, 2, { kind: "voteAnswer", term: TERM, isPreVote: true, isGranted: true });
  raft.step({ stored: { term: TERM, votedFor: voter(1) } }, NOW_MS);
  hear(raft, 2, { kind: "voteAnswer", term: TERM, isPreVote: false, isGranted: true });
  expect(raft.role).toBe("leader");
  const epochs = [...before.epochs, { epoch: TERM, startOffset: 1 }];
  raft.step({ log: { ...before, epochs, endOffset: 3, writtenOffset: 3, ...log } }, NOW_MS);
  return raft;
}

const hasFlushedAll = (term = TERM): Message => ({
  kind: "appendAnswer",
  term,
  isMatching: true,
  log: { endOffset: 3, epoch: term },
  flushedOffset: 3,
  sentAtMs: NOW_MS,
});

it("a majority of followers commits an entry that the leader has not flushed", () => {
  const raft = leaderWith({ flushedOffset: 1 });
  expect(hear(raft, 2, hasFlushedAll())).toBe(0);
  expect(hear(raft, 3, hasFlushedAll())).toBe(3);
});

it("a snapshot commits no entry that a full disk may still take back", () => {
  const random = { float: () => 0, below: () => 0 };
  const stored = { term: 1, votedFor: null };
  const log = { ...before, endOffset: 3 };
  const raft = new Raft({ self: voter(1), stored, log, random, nowMs: 0 });
  expect(raft.step({ fetched: { endOffset: 3, epoch: 1 } }, 0).committedOffset).toBe(1);
});

it("a response of an earlier term commits nothing", () => {
  const raft = leaderWith({ flushedOffset: 3 });
  expect(hear(raft, 2, hasFlushedAll(TERM - 1))).toBe(0);
  expect(hear(raft, 2, hasFlushedAll())).toBe(3);
});

it("a leader that removes itself does not count, and resigns when that is committed", () => {
  const voters = [...before.voters, { offset: 2, voters: [2, 3].map(voter) }];
  const raft = leaderWith({ flushedOffset: 3, voters });
  expect([hear(raft, 2, hasFlushedAll()), raft.isResigning]).toEqual([0, false]);
  expect([hear(raft, 3, hasFlushedAll()), raft.isResigning]).toEqual([3, true]);
});

it.each([
  [2, 2],
  [1, 0],
  [4, 3],
])(
  "new voters commit only what their leader has flushed (%i), until it has them",
  (flushedOffset, committed) => {
    // After a power cut the leader would not know them, and could lead without their entries.
    const voters = [...before.voters, { offset: 3, voters: [1, 2, 3, 4].map(voter) }];
    const raft = leaderWith({ endOffset: 4, writtenOffset: 4, flushedOffset, voters });
    hear(raft, 2, hasFlushedAll());
    hear(raft, 3, hasFlushedAll());
    expect(hear(raft, 4, hasFlushedAll())).toBe(committed);
  },
);
