// The messages of Raft as the bodies of requests.

import type { QuorumMessage } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";

type Message = QuorumMessage["message"];
type Body = RequestOf<"raft">;

/** Every field that some kind of message has. */
type Fields = Partial<Omit<Body, "from" | "to">>;

const noPlace = { endOffset: 0, epoch: -1 } as const;

/**
 * Field by field: with spread objects it takes a hundred times as long, and a cluster at rest does
 * little else.
 */
export function raftBody(
  { from, to, message }: Omit<QuorumMessage, "batches">,
  fromUrl?: string,
): Body {
  const fields: Fields = message;
  const log = "log" in message ? message.log : undefined;
  const { endOffset, epoch } = log ?? noPlace;
  return {
    from,
    to,
    kind: message.kind,
    term: message.term,
    isPreVote: fields.isPreVote ?? false,
    isTransfer: fields.isTransfer ?? false,
    isGranted: fields.isGranted ?? false,
    isMatching: fields.isMatching ?? false,
    endOffset,
    epoch,
    fromOffset: fields.fromOffset ?? 0,
    previousEpoch: fields.previousEpoch ?? -1,
    toOffset: fields.toOffset ?? 0,
    committedOffset: fields.committedOffset ?? 0,
    acknowledgedOffset: fields.acknowledgedOffset ?? 0,
    flushedOffset: fields.flushedOffset ?? 0,
    // It goes back to the leader, who takes an earlier time for a longer silence.
    sentAtMs: Math.floor(fields.sentAtMs ?? 0),
    fromUrl,
    hasLogEnd: message.kind === "voteAnswer" && log !== undefined ? true : undefined,
  };
}

export function raftMessage(body: Body): Message {
  const { kind, term, endOffset, epoch } = body;
  const log = { endOffset, epoch };
  switch (kind) {
    case "vote":
      return { kind, term, log, isPreVote: body.isPreVote, isTransfer: body.isTransfer };
    case "voteAnswer": {
      const { hasLogEnd, isGranted, isPreVote } = body;
      return { kind, term, isPreVote, isGranted, ...(hasLogEnd === true && { log }) };
    }
    case "append": {
      const { fromOffset, previousEpoch, toOffset, committedOffset, acknowledgedOffset } = body;
      const range = { fromOffset, previousEpoch, toOffset, committedOffset, acknowledgedOffset };
      return { kind, term, ...range, sentAtMs: body.sentAtMs };
    }
    case "appendAnswer": {
      const { isMatching, flushedOffset, sentAtMs } = body;
      return { kind, term, log, isMatching, flushedOffset, sentAtMs };
    }
    case "snapshot":
      return { kind, term, sentAtMs: body.sentAtMs };
    case "timeoutNow":
      return { kind, term };
  }
}
