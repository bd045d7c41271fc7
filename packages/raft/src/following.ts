// A follower's side of what one leader sends in one term: what of it goes into the log, and what
// the leader is told.

import type { LeaderEpoch, NodeId, Offset } from "@millrace/protocol";
import { epochBefore, lastCommonPlace, placeAt } from "./log-view.js";
import type { BatchFacts, LogEnd, LogState, Message, Voter } from "./types.js";

export type AppendMessage = Extract<Message, { kind: "append" }>;
export type AppendResponse = Extract<Message, { kind: "appendAnswer" }>;

export interface LogChange {
  readonly truncateTo?: Offset;
  readonly appendFrom?: Offset;
}

export class Following {
  readonly leader: Voter;
  readonly #term: LeaderEpoch;
  #heardAtMs: number;
  #sentAtMs = 0;
  /**
   * The logs are equal before it, as far as this one has it. Undefined: no place is known yet where
   * they are.
   */
  #matchedOffset: Offset | undefined;
  #leaderCommitted: Offset = 0;
  /** The hint after a rejected append: the last position at which the logs may still match. */
  #otherPlace: LogEnd | undefined;
  #isAnswerDue = false;
  #toldEnd: Offset = 0;
  #toldFlushed: Offset = 0;

  constructor(term: LeaderEpoch, leader: Voter, nowMs: number) {
    this.#term = term;
    this.leader = leader;
    this.#heardAtMs = nowMs;
  }

  get leaderId(): NodeId {
    return this.leader.nodeId;
  }

  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  /** Each message of the leader is answered. */
  hear(sentAtMs: number, nowMs: number): void {
    this.#heardAtMs = nowMs;
    this.#sentAtMs = Math.max(this.#sentAtMs, sentAtMs);
    this.#isAnswerDue = true;
  }

  append(
    message: AppendMessage,
    received: readonly BatchFacts[],
    { log, committedOffset }: { readonly log: LogState; readonly committedOffset: Offset },
  ): LogChange {
    const { fromOffset, previousEpoch } = message;
    const batches = areWhole(received, message) ? received : [];
    // Entries that a snapshot covers are committed, and equal on all nodes.
    if (fromOffset >= log.startOffset && epochBefore(log, fromOffset) !== previousEpoch) {
      if (fromOffset <= committedOffset) {
        throw this.#leadsWithout(fromOffset, committedOffset);
      }
      const place = lastCommonPlace(log, { endOffset: fromOffset, epoch: previousEpoch });
      this.#otherPlace = place.endOffset < committedOffset ? placeAt(log, committedOffset) : place;
      return {};
    }
    const endOffset = batches.at(-1)?.endOffset ?? fromOffset;
    this.#matchedOffset = Math.max(this.#matchedOffset ?? committedOffset, endOffset);
    this.#leaderCommitted = Math.max(this.#leaderCommitted, message.committedOffset);
    // Only a batch that conflicts cuts the log: an old message may be shorter than what came after
    // it.
    const news = batches.find(
      (batch) =>
        batch.endOffset > log.startOffset && epochBefore(log, batch.endOffset) !== batch.epoch,
    );
    if (news === undefined) {
      return {};
    }
    const { baseOffset } = news;
    if (baseOffset < committedOffset) {
      throw this.#leadsWithout(baseOffset, committedOffset);
    }
    return {
      appendFrom: baseOffset,
      ...(baseOffset < log.endOffset && { truncateTo: baseOffset }),
    };
  }

  /** The two would never agree on a place. */
  #leadsWithout(offset: Offset, committedOffset: Offset): Error {
    return new Error(
      `node ${this.leaderId} leads term ${this.#term} without a committed entry: its log differs at offset ${offset}, and everything before ${committedOffset} is committed here. Was the disk of one of the two replaced by an old copy?`,
    );
  }

  /** The leader's log begins too late. Whatever is committed is equal. */
  lacks(log: LogState, committedOffset: Offset): void {
    this.#otherPlace = placeAt(log, committedOffset);
  }

  /** Entries that a full disk may still roll back do not count yet. */
  committedOffset(log: LogState): Offset {
    return Math.min(this.#leaderCommitted, this.#matchedOffset ?? 0, log.writtenOffset);
  }

  /**
   * Returns the report that is due to the leader: once for each of its messages, and whenever the
   * flushed offset changes.
   */
  answer(log: LogState): AppendResponse | undefined {
    const endOffset = Math.min(this.#matchedOffset ?? 0, log.endOffset);
    const flushedOffset = Math.min(endOffset, log.flushedOffset);
    const hasMoved = flushedOffset !== this.#toldFlushed || endOffset < this.#toldEnd;
    if (!this.#isAnswerDue && !hasMoved) {
      return undefined;
    }
    const otherPlace = this.#otherPlace;
    const place = otherPlace ?? placeAt(log, endOffset);
    this.#isAnswerDue = false;
    this.#otherPlace = undefined;
    this.#toldEnd = endOffset;
    this.#toldFlushed = flushedOffset;
    const isMatching = otherPlace === undefined;
    return {
      kind: "appendAnswer",
      term: this.#term,
      isMatching,
      log: place,
      flushedOffset,
      sentAtMs: this.#sentAtMs,
    };
  }
}

/** A hole would never be noticed again. */
function areWhole(batches: readonly BatchFacts[], { fromOffset, term }: AppendMessage): boolean {
  return batches.every(
    ({ baseOffset, epoch }, index) =>
      baseOffset === (batches[index - 1]?.endOffset ?? fromOffset) && epoch <= term,
  );
}
