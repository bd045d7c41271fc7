// A follower's fetch session on one connection: the leader's side of `ReplicaFetcher`. The session
// watches each partition once, and looks only at those that changed: what it costs depends on the
// records, not on the partitions.
//
// Invariants:
//   1. A followed partition that is behind is due, served, or held by a throttle. Otherwise it would
//      wait for a write that may never come. `#assertNoneIsForgotten` checks that.
//   2. A batch that does not fit keeps its place among the due partitions. The first batch of a
//      response may have any size, so each batch is sent in the end.
//   3. Offsets without records come before all records of a response. `ReplicaFetcher` relies on that.

import {
  errorCode,
  MillraceError,
  type NodeId,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
  wireErrors,
} from "@millrace/protocol";
import { assertInvariant, YoungSet } from "@millrace/runtime";
import type { LogSlice } from "@millrace/storage";
import type { Partition } from "../partitions/partition.js";
import type { PartitionSet } from "../partitions/partition-set.js";
import type { FollowerSession } from "../replication/leadership.js";
import type { MoveGate } from "../replication/move-gate.js";
import type { ReplicaLeader } from "../replication/replica-leader.js";
import { PartitionMap, type PartitionName } from "../util/partition-map.js";
import { wireErrorOf } from "../util/wire-error.js";
import { Misfits } from "./full-response.js";

type Request = RequestOf<"fetch">;
type Wanted = Request["partitions"][number];
type PartitionResponse = ResponseOf<"fetch">["partitions"][number];

/** A partition's offsets for the response, before the length of its records is known. */
type Offsets = PartitionResponse & { recordsLength: number };

/** There is one on a connection. */
export const REPLICA_SESSION_ID = 1;

/**
 * A busy session reports the offsets of partitions without records this often. A partition's records
 * bring its offsets along.
 */
const STALE_MS_MAX = 100;
/** The check of invariant 1 visits every partition, so it runs only this often. */
const ASSERT_INTERVAL_MS = 5_000;

/** The connection among all followers' that was accepted last. */
export interface NewestSession {
  number: number;
}

interface Followed {
  wanted: Wanted;
  readonly leader: ReplicaLeader | undefined;
  /** Only a moving replica has one. */
  readonly gate: MoveGate | undefined;
  unwatch: (() => void) | undefined;
  /** The log had records for it when it last reported a change. */
  isBehind: boolean;
  /** It got records, and has not said yet what it wants next. */
  isServed: boolean;
}

/** One partition's part of a response, or why it has none. */
type Read = { readonly answer: PartitionResponse; readonly slice?: LogSlice } | "too large";

export interface ReplicaResponse {
  readonly partitions: readonly PartitionResponse[];
  readonly slices: readonly LogSlice[];
}

export class ReplicaSession implements FollowerSession {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
  readonly number: number;
  readonly #newest: NewestSession;
  /**
   * As it was when the last fetch was answered. The follower has had that answer when it fetches
   * again.
   */
  #newestAtAnswer = 0;
  #order: number;
  readonly #partitions: PartitionSet;
  readonly #followed = new PartitionMap<Followed>();
  /** These partitions have records or an error for the follower. */
  readonly #due = new YoungSet<Followed>();
  /** Their high watermark moved, which a later response reports. */
  readonly #stale = new YoungSet<Followed>();
  #staleToldMs = Number.NEGATIVE_INFINITY;
  #assertedMs = Number.NEGATIVE_INFINITY;
  #epoch = 0;
  #endWait: (() => void) | undefined;

  constructor(
    partitions: PartitionSet,
    newest: NewestSession,
    follower: Pick<FollowerSession, "nodeId" | "brokerEpoch" | "number">,
  ) {
    this.#partitions = partitions;
    this.nodeId = follower.nodeId;
    this.brokerEpoch = follower.brokerEpoch;
    this.number = follower.number;
    this.#order = follower.number;
    this.#newest = newest;
    newest.number = Math.max(newest.number, follower.number);
  }

  get order(): number {
    return this.#order;
  }

  /**
   * Applies the follower's report of its logs.
   * @throws MillraceError when it is not the request that comes next
   */
  update(request: Request): void {
    this.endWait();
    if (request.sessionEpoch === 0) {
      this.#forgetAll();
    } else if (request.sessionEpoch !== this.#epoch) {
      throw new MillraceError("INVALID_FETCH_SESSION_EPOCH");
    } else {
      this.#order = Math.max(this.#order, this.#newestAtAnswer);
    }
    this.#epoch = request.sessionEpoch + 1;
    for (const name of request.forgotten) {
      this.#forget(name);
    }
    for (const wanted of request.partitions) {
      this.#take(wanted);
    }
  }

  /**
   * How far the follower has flushed a log. Returns whether it may forget the log, which it reports
   * as corrupt.
   */
  flushed(progress: RequestOf<"replicaProgress">["partitions"][number]): boolean {
    const lookup = this.#partitions.find(progress.topicId, progress.partition);
    const leader = lookup.ok ? lookup.partition.leader : undefined;
    return leader?.epoch === progress.leaderEpoch && leader.flushed(this, progress.flushedOffset);
  }

  /**
   * Resolves when there is something to answer, or the wait is ended; undefined: there is something
   * now.
   */
  wait(): Promise<void> | undefined {
    if (this.#due.size > 0) {
      return undefined;
    }
    return new Promise((resolve) => {
      this.#endWait = resolve;
    });
  }

  endWait(): void {
    this.#endWait?.();
    this.#endWait = undefined;
  }

  async read(maxBytes: number, nowMs: number): Promise<ReplicaResponse> {
    this.#assertNoneIsForgotten(nowMs);
    const partitions: PartitionResponse[] = [];
    const slices: LogSlice[] = [];
    let bytesLeft = maxBytes;
    const misfits = new Misfits(maxBytes);
    for (const followed of this.#due.toArray()) {
      if (bytesLeft <= 0 || misfits.areTooMany) {
        break;
      }
      // An earlier wait for the disk may have seen it forgotten.
      if (!this.#due.has(followed)) {
        continue;
      }
      const reading = this.#readPartition(followed, bytesLeft, slices.length === 0);
      const read = reading instanceof Promise ? await reading : reading;
      if (read === "too large") {
        misfits.add({ partitionBytes: followed.wanted.maxBytes, roomBytes: bytesLeft });
      } else {
        partitions.push(read.answer);
        if (read.slice !== undefined) {
          slices.push(read.slice);
          bytesLeft -= read.slice.sizeBytes;
        }
      }
    }
    this.#newestAtAnswer = this.#newest.number;
    const areOffsetsDue = slices.length === 0 || nowMs - this.#staleToldMs >= STALE_MS_MAX;
    return {
      partitions: areOffsetsDue ? this.#takeStaleOffsets(nowMs).concat(partitions) : partitions,
      slices,
    };
  }

  /** The connection closed. */
  close(): void {
    this.#forgetAll();
    this.endWait();
  }

  #takeStaleOffsets(nowMs: number): PartitionResponse[] {
    const offsets = this.#stale
      .toArray()
      .flatMap(({ leader }) => (leader ? offsetsOf(leader) : []));
    this.#stale.clear();
    this.#staleToldMs = nowMs;
    return offsets;
  }

  #assertNoneIsForgotten(nowMs: number): void {
    if (nowMs - this.#assertedMs < ASSERT_INTERVAL_MS) {
      return;
    }
    this.#assertedMs = nowMs;
    for (const followed of this.#followed.values()) {
      const { gate, isBehind, isServed, wanted } = followed;
      assertInvariant(
        !isBehind || this.#due.has(followed) || isServed || gate?.isHolding === true,
        "a followed partition that is behind is due, served or throttled",
        wanted,
      );
    }
  }

  #forgetAll(): void {
    for (const { wanted } of this.#followed.values()) {
      this.#forget(wanted);
    }
  }

  #forget(name: PartitionName): void {
    const followed = this.#followed.get(name);
    if (followed !== undefined) {
      followed.unwatch?.();
      followed.gate?.release();
      this.#followed.delete(name);
      this.#due.delete(followed);
      this.#stale.delete(followed);
    }
  }

  #follow(wanted: Wanted, leader: ReplicaLeader | undefined): Followed {
    const known = this.#followed.get(wanted);
    if (known !== undefined && known.leader === leader) {
      known.wanted = wanted;
      known.isServed = false;
      this.#due.delete(known);
      return known;
    }
    this.#forget(wanted);
    const gate =
      leader && this.#partitions.moves?.gateFor(wanted, this.nodeId, leader.highWatermark);
    const followed: Followed = {
      wanted,
      leader,
      gate,
      unwatch: undefined,
      isBehind: false,
      isServed: false,
    };
    followed.unwatch = leader?.watch(() => this.#changed(followed));
    this.#followed.set(wanted, followed);
    return followed;
  }

  #take(wanted: Wanted): void {
    const leader = this.#leaderFor(wanted);
    const followed = this.#follow(wanted, leader);
    if (leader === undefined || problemOf(leader, this.nodeId, wanted) !== undefined) {
      this.#due.add(followed);
      return;
    }
    const { fetchOffset: offset, flushedOffset } = wanted;
    if (leader.fetched(this, { offset, flushedOffset })) {
      leader.followerStarts.report(this.nodeId, wanted.logStartOffset);
      this.#changed(followed);
    } else {
      this.#due.add(this.#follow(wanted, undefined));
    }
  }

  #leaderFor({ topicId, partition, currentLeaderEpoch }: Wanted): ReplicaLeader | undefined {
    const lookup = this.#partitions.find(topicId, partition);
    const leader = lookup.ok ? lookup.partition.leader : undefined;
    return leader?.epoch === currentLeaderEpoch ? leader : undefined;
  }

  #changed(followed: Followed): void {
    const { leader, wanted } = followed;
    if (leader === undefined || followed.isServed) {
      return;
    }
    followed.isBehind = leader.log.writtenOffset > wanted.fetchOffset;
    if (followed.gate?.holds(wanted.fetchOffset, () => this.#changed(followed)) && !leader.isOver) {
      return;
    }
    if (leader.isOver || followed.isBehind || leader.log.logStartOffset > wanted.fetchOffset) {
      this.#stale.delete(followed);
      this.#due.add(followed);
      this.endWait();
    } else {
      this.#stale.add(followed);
    }
  }

  /**
   * A response other than progress of a continuing log drops the partition's state, and the
   * follower requests it again.
   */
  #readPartition(followed: Followed, bytesLeft: number, isFirst: boolean): Read | Promise<Read> {
    const { leader, wanted } = followed;
    if (leader === undefined || leader.isOver) {
      this.#forget(wanted);
      return { answer: this.#notLed(wanted) };
    }
    const offsets = offsetsOf(leader);
    const problem = problemOf(leader, this.nodeId, wanted);
    if (problem !== undefined) {
      return this.#refuse(offsets, problem);
    }
    try {
      const slice = leader.log.read({
        offset: wanted.fetchOffset,
        maxBytes: Math.min(wanted.maxBytes, bytesLeft),
        // Records behind this offset are not written yet, and a full disk can still discard them.
        endOffset: leader.log.writtenOffset,
        minOneBatch: isFirst,
      });
      return slice instanceof Promise
        ? slice.then(
            (fromDisk) => this.#serve(followed, offsets, fromDisk, isFirst),
            (error: unknown) => this.#refuse(offsets, refusalFor(error)),
          )
        : this.#serve(followed, offsets, slice, isFirst);
    } catch (error) {
      return this.#refuse(offsets, refusalFor(error));
    }
  }

  #serve(followed: Followed, offsets: Offsets, slice: LogSlice, isFirst: boolean): Read {
    if (slice.sizeBytes === 0) {
      slice.release?.();
      return isFirst ? this.#foundNothing(followed, offsets) : "too large";
    }
    this.#due.delete(followed);
    this.#stale.delete(followed);
    followed.isServed = true;
    followed.gate?.passed(slice.sizeBytes, offsets.highWatermark);
    offsets.recordsLength = slice.sizeBytes;
    return { answer: offsets, slice };
  }

  /** Not even a read without a size limit found a batch. The follower asks again after a pause. */
  #foundNothing({ wanted }: Followed, offsets: Offsets): Read {
    const message = `the leader could read no batch at offset ${wanted.fetchOffset}`;
    return this.#refuse(offsets, refusal("KAFKA_STORAGE_ERROR", message));
  }

  #refuse(offsets: Offsets, problem: Partial<PartitionResponse>): Read {
    this.#forget(offsets);
    return { answer: { ...offsets, ...problem } };
  }

  #notLed(wanted: Wanted): PartitionResponse {
    const { topicId, partition } = wanted;
    const lookup = this.#partitions.find(topicId, partition);
    const current = this.#partitions.currentLeader(topicId, partition);
    const epochs = lookup.ok ? epochProblem(lookup.partition, wanted) : lookup.error;
    return {
      topicId,
      partition,
      highWatermark: -1,
      lastStableOffset: -1,
      logStartOffset: -1,
      recordsLength: 0,
      leaderId: current?.leaderId ?? -1,
      leaderEpoch: current?.leaderEpoch ?? -1,
      divergingEpoch: -1,
      divergingEndOffset: -1,
      damageEndOffset: -1,
      ...refusal(epochs, wireErrors[epochs].summary),
    };
  }
}

const refusal = (
  error: WireErrorName,
  errorMessage: string,
): Pick<PartitionResponse, "errorCode" | "errorMessage"> => ({
  errorCode: errorCode(error),
  errorMessage,
});

function refusalFor(reason: unknown): Partial<PartitionResponse> {
  const { error, message } = wireErrorOf(reason);
  return refusal(error, message);
}

const epochProblem = (partition: Partition, { currentLeaderEpoch }: Wanted): WireErrorName =>
  partition.epochProblem(currentLeaderEpoch) ?? "NOT_LEADER_OR_FOLLOWER";

/**
 * Why the follower gets no records. A follower truncates its log after a mismatch, so a damaged leader
 * reports none: the follower may have the only copy of those records.
 */
function problemOf(
  leader: ReplicaLeader,
  nodeId: NodeId,
  wanted: Wanted,
): Partial<PartitionResponse> | undefined {
  const mismatch = mismatchOf(leader, nodeId, wanted);
  const { damage } = leader.log;
  return mismatch === undefined || damage === undefined
    ? mismatch
    : refusal("PARTITION_QUARANTINED", `the leader's log is damaged: ${damage}`);
}

/** The follower's log is not the beginning of the leader's, or ends where the leader's has no more. */
function mismatchOf(
  leader: ReplicaLeader,
  nodeId: NodeId,
  wanted: Wanted,
): Partial<PartitionResponse> | undefined {
  const { logStartOffset, logEndOffset } = leader.log;
  const { fetchOffset } = wanted;
  const leaderEnd = leader.divergence(wanted);
  if (leaderEnd !== undefined) {
    return { divergingEpoch: leaderEnd.epoch, divergingEndOffset: leaderEnd.endOffset };
  }
  if (leader.mustStartAgain(nodeId, wanted)) {
    return refusal(
      "OFFSET_OUT_OF_RANGE",
      `the records before ${logStartOffset} cannot be compared`,
    );
  }
  return fetchOffset < logStartOffset || fetchOffset > logEndOffset
    ? refusal(
        "OFFSET_OUT_OF_RANGE",
        `offset ${fetchOffset} is outside ${logStartOffset} to ${logEndOffset}`,
      )
    : undefined;
}

function offsetsOf({ log, highWatermark, epoch, nodeId }: ReplicaLeader): Offsets {
  return {
    topicId: log.topicId,
    partition: log.partition,
    errorCode: 0,
    highWatermark,
    lastStableOffset: highWatermark,
    logStartOffset: log.logStartOffset,
    recordsLength: 0,
    leaderId: nodeId,
    leaderEpoch: epoch,
    divergingEpoch: -1,
    divergingEndOffset: -1,
    damageEndOffset: -1,
    errorMessage: null,
  };
}
