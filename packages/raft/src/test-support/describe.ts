// Messages, changes and logs in few words, as the scripts show them.

import type { Letter, ModelNode } from "@millrace/models/raft";
import type { Message, Output } from "../types.js";

export function describeLetter({ from, to, message, batches }: Letter): string {
  const entries = batches.map(({ epoch }) => epoch).join(" ");
  return `${from.nodeId} > ${to.nodeId}  ${describe(message, entries)}`;
}

function describe(message: Message, entries: string): string {
  switch (message.kind) {
    case "vote": {
      const { isPreVote, isTransfer, term, log } = message;
      const question = isPreVote ? "would you vote for me" : "vote for me";
      const why = isTransfer ? ", the leader wants it" : "";
      return `${question} in term ${term}? My log ends at ${log.endOffset}, epoch ${log.epoch}${why}`;
    }
    case "voteAnswer":
      return `${message.isGranted ? "yes" : "no"}${message.isPreVote ? ", I would" : ""} (term ${message.term})`;
    case "append": {
      const { fromOffset, previousEpoch, committedOffset, term } = message;
      const what = entries === "" ? "heartbeat" : `entries ${entries}`;
      return `${what} at ${fromOffset} after epoch ${previousEpoch}, ${committedOffset} committed (term ${term})`;
    }
    case "appendAnswer": {
      const { isMatching, log, flushedOffset, term } = message;
      return isMatching
        ? `equal until ${log.endOffset}, ${flushedOffset} on disk (term ${term})`
        : `not equal; perhaps at ${log.endOffset}, epoch ${log.epoch} (term ${term})`;
    }
    case "snapshot":
      return `you need a snapshot (term ${message.term})`;
    case "timeoutNow":
      return `take over (term ${message.term})`;
  }
}

/** What happened within a node. */
export function describeStep({ nodeId }: ModelNode, output: Output): string[] {
  const { role: change, truncateTo, install, alarm } = output;
  const lines = truncateTo === undefined ? [] : [`${nodeId} cuts its log at ${truncateTo}`];
  if (install !== undefined) {
    lines.push(`${nodeId} begins its log at ${install.endOffset}, after a snapshot`);
  }
  if (alarm !== undefined) {
    lines.push(`${nodeId} ALARM: ${alarm}`);
  }
  if (change !== undefined) {
    const leader = change.leaderId < 0 ? "" : ` of ${change.leaderId}`;
    const what = { follower: `follower${leader}`, candidate: "candidate", leader: "LEADER" };
    lines.push(`${nodeId} ${what[change.role]} in term ${change.term}: ${change.reason}`);
  }
  return lines;
}

/**
 * As in the paper's figures: the term of each entry. What is before the bar is committed, as the
 * node knows.
 */
export function describeLog({ nodeId, log, applied, raft }: ModelNode): string {
  const { endOffset } = log.snapshot;
  const snapshot = endOffset === 0 ? "" : ` [${endOffset} in a snapshot]`;
  const entries = log.batches
    .map((batch) => {
      const bar = batch.endOffset === applied.offset ? " |" : "";
      const voters = batch.voters?.map((voter) => voter.nodeId).join(",");
      return `${batch.epoch}${voters === undefined ? "" : `{${voters}}`}${bar}`;
    })
    .join(" ");
  const bar = applied.offset === endOffset ? " |" : "";
  return `${nodeId}:${snapshot}${bar} ${entries}${raft === undefined ? "   (down)" : ""}`.trimEnd();
}
