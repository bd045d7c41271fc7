// Bugs planted in the built core: each changes a line of it, so that a node makes a classic mistake. The simulation must catch
// every one of them; that is the proof that it looks.

import type { ModelNode } from "@millrace/models/raft";
import { loadAltered } from "./altered-core.js";

interface Change {
  readonly file: string;
  /** Occurs there once. */
  readonly line: string;
  readonly becomes: string;
}

const bugs: Readonly<Record<string, Change>> = {
  "answers-before-its-vote-is-stored": {
    file: "ballot",
    line: "if (this.isStored && this.#held.size === 0)",
    becomes: "if (true)",
  },
  "forgets-its-vote": {
    file: "models/model-node",
    line: "this.raft = new Raft({ self, stored,",
    becomes: "this.raft = new Raft({ self, stored: { ...stored, votedFor: null },",
  },
  "votes-twice": {
    file: "ballot",
    line: "return this.#now.votedFor === null || isSameVoter(this.#now.votedFor, candidate);",
    becomes: "return true;",
  },
  "votes-for-shorter-logs": {
    file: "log-view",
    line: "log.endOffset >= other.endOffset",
    becomes: "true",
  },
  "votes-for-older-logs": {
    file: "log-view",
    line: "return log.epoch === other.epoch ? log.endOffset >= other.endOffset : log.epoch > other.epoch;",
    becomes: "return log.endOffset >= other.endOffset;",
  },
  "is-elected-by-half": {
    file: "tally",
    line: "* 2 > voters.length",
    becomes: "* 2 >= voters.length",
  },
  "counts-votes-of-earlier-terms": {
    file: "candidacy",
    line: "this.#votes = new Tally();",
    becomes: "this.#votes ??= new Tally();",
  },
  "leads-before-its-own-vote-is-stored": {
    file: "elections",
    line: "state.outgoing.push(...state.candidacy.askForVotes(state.log, state.term, isTransfer));",
    becomes:
      "state.outgoing.push(...state.candidacy.askForVotes(state.log, state.term, isTransfer)); count(state, state.self, { term: state.term, isPreVote: false, isGranted: true });",
  },
  "takes-another-disk-for-the-voter": {
    file: "log-view",
    line: "one.nodeId === other.nodeId && one.directoryId === other.directoryId",
    becomes: "one.nodeId === other.nodeId",
  },
  "acknowledges-before-the-disk-has-it": {
    file: "following",
    line: "Math.min(endOffset, log.flushedOffset)",
    becomes: "endOffset",
  },
  "counts-itself-before-the-disk-has-it": {
    file: "leadership",
    line: "?? log.flushedOffset",
    becomes: "?? log.endOffset",
  },
  "commits-old-terms-by-counting": {
    file: "leadership",
    line: "epochBefore(log, reached) === this.#term",
    becomes: "true",
  },
  "cuts-on-an-old-append": {
    file: "following",
    line: "if (news === undefined) {",
    becomes:
      "if (news === undefined && batches.length > 0 && endOffset < log.endOffset) {\n            return { truncateTo: endOffset, appendFrom: endOffset };\n        }\n        if (news === undefined) {",
  },
  "cuts-nothing": {
    file: "following",
    line: "...(baseOffset < log.endOffset && { truncateTo: baseOffset }),",
    becomes: "",
  },
  "believes-that-the-logs-match": {
    file: "following",
    line: "epochBefore(log, fromOffset) !== previousEpoch",
    becomes: "fromOffset > log.endOffset",
  },
  "commits-what-it-has-not-compared": {
    file: "following",
    line: "Math.min(this.#leaderCommitted, this.#matchedOffset ?? 0, log.writtenOffset)",
    becomes: "Math.min(this.#leaderCommitted, log.writtenOffset)",
  },
  "follows-a-leader-of-an-earlier-term": {
    file: "raft",
    line: "else if (message.term < state.term)",
    becomes: "else if (false)",
  },
  "sends-what-a-full-disk-takes-back": {
    file: "progress",
    line: "log.writtenOffset, unflushedVoters(log)?.offset ?? log.writtenOffset",
    becomes:
      "unflushedVoters(log) ? log.writtenOffset : log.endOffset, unflushedVoters(log)?.offset ?? log.endOffset",
  },
  "replaces-its-log-by-an-old-snapshot": {
    file: "raft",
    line: "if (placeAt(state.log, endOffset).epoch === epoch)",
    becomes: "if (false)",
  },
  "changes-voters-before-an-entry-of-its-term": {
    file: "voter-change",
    line: "epochBefore(log, committedOffset) !== term",
    becomes: "false",
  },
  "changes-voters-twice-at-once": {
    file: "voter-change",
    line: "(log.voters.at(-1)?.offset ?? 0) >= committedOffset",
    becomes: "false",
  },
  "changes-several-voters": {
    file: "voter-change",
    line: "added + removed > 1 && !isJoined",
    becomes: "false",
  },
  "waits-for-a-leader-that-removed-it": {
    file: "raft",
    line: "leadership !== undefined || following !== undefined || mayStand",
    becomes: "leadership !== undefined || mayStand",
  },
  "tells-new-voters-before-the-disk": {
    file: "progress",
    line: "unflushedVoters(log)?.offset",
    becomes: "undefined",
  },
  "counts-new-voters-before-the-disk": {
    file: "leadership",
    line: "unflushedVoters(log) !== undefined",
    becomes: "false",
  },
};

export const raftBugs: readonly string[] = Object.keys(bugs);

const loaded = new Map<string, Promise<typeof ModelNode>>();

/** The node with the bug in it. */
export function plant(bug: string): Promise<typeof ModelNode> {
  const node = loaded.get(bug) ?? load(bug);
  loaded.set(bug, node);
  return node;
}

async function load(bug: string): Promise<typeof ModelNode> {
  const { file, line, becomes } = bugs[bug] as Change;
  const { ModelNode: Planted } = await loadAltered((name, text) => {
    if (name !== file) {
      return text;
    }
    const [before, after, ...more] = text.split(line);
    if (after === undefined || more.length > 0) {
      throw new Error(`${bug}: ${file}.js must have this once: ${line}`);
    }
    return `${before}${becomes}${after}`;
  });
  return Planted;
}
