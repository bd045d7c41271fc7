// Where reading begins in a partition: what to ask its leader, and what follows from the responses.
// Pure.

import type { Moment } from "@millrace/client-core";
import {
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
  type LeaderEpoch,
  type Offset,
  type TopicId,
} from "@millrace/protocol";

/** The records that consumers can see. */
export interface LogRange {
  readonly startOffset: Offset;
  /** Behind the last one. */
  readonly endOffset: Offset;
}

/** The fields that `positions()` returns beside an offset. With all three, a consumer notices if the offset has come to mean another record. */
export interface PositionHistory {
  /** The id of the topic that the offset belongs to. It detects a recreated topic. */
  readonly topicId?: TopicId | undefined;
  /** The leader epoch of the record before the offset. It detects a log that has lost that record. */
  readonly leaderEpoch?: LeaderEpoch | undefined;
  /** Names the topic's history. It detects a restore or a switch-over that has gone back before the offset. */
  readonly stamp?: string | undefined;
}

/** An offset with its history. The partition's leader checks it before reading begins there. */
export interface KeptPosition {
  /** The next offset to read. */
  readonly offset: Offset;
  /** The id of the topic that the offset belongs to. */
  readonly topicId: TopicId;
  /** The leader epoch of the record before the offset, or a later one; -1 if it is unknown. */
  readonly leaderEpoch: LeaderEpoch;
  /** Names the restores and switch-overs that the topic has come through. */
  readonly stamp: string;
}

/** Where to begin in a partition; see `ConsumerOptions.from`. */
export type StartPosition =
  | "earliest"
  | "latest"
  | ({ readonly offset: Offset } & PositionHistory)
  | { readonly timestamp: Moment }
  | { readonly last: number };

/** The position is known, but its leader does not have it. */
export interface LostStart {
  readonly lostOffset: Offset;
  readonly isOfEarlierTopic: boolean;
  /** The log lost records that were read: from here on it is another one. */
  readonly truncatedTo?: Offset | undefined;
}

export type LookupStart =
  Exclude<StartPosition, { readonly offset: Offset }> | LostStart | KeptPosition;

export function isKept(start: LookupStart): start is KeptPosition {
  return typeof start === "object" && "stamp" in start;
}

export function isLost(start: LookupStart): start is LostStart {
  return typeof start === "object" && "lostOffset" in start;
}

/**
 * One or two questions for `listOffsets`, one after the other. The end comes first, so that what
 * arrives between them is read.
 */
export class StartLookup {
  readonly start: LookupStart;
  /** The broker could not confirm that it still leads. */
  isUnconfirmed = false;
  readonly #answers: Offset[] = [];

  constructor(start: LookupStart) {
    this.start = start;
  }

  /** The timestamp to ask for next; undefined: the responses say enough. */
  get question(): number | undefined {
    return questionsOf(this.start)[this.#answers.length];
  }

  /** -1: no record is that young. */
  answer(offset: Offset): void {
    this.#answers.push(offset);
  }

  /**
   * The log's offset range. It is complete once no lookup is left, and only if both ends were
   * requested.
   */
  get range(): LogRange {
    const [endOffset = -1, startOffset = -1] = this.#answers;
    return { startOffset, endOffset };
  }

  /** Where to begin, once there is no question left; not for a lost position. */
  get offset(): Offset {
    const { start } = this;
    const [first = -1, second = -1] = this.#answers;
    if (typeof start === "object" && "last" in start) {
      return Math.max(second, first - start.last);
    }
    return second < 0 ? first : second;
  }
}

function questionsOf(start: LookupStart): readonly number[] {
  if (isKept(start)) {
    return [];
  }
  if (start === "earliest") {
    return [EARLIEST_TIMESTAMP];
  }
  if (start === "latest") {
    return [LATEST_TIMESTAMP];
  }
  return "timestamp" in start
    ? [LATEST_TIMESTAMP, Number(start.timestamp)]
    : [LATEST_TIMESTAMP, EARLIEST_TIMESTAMP];
}
