// The leader's side of replication, for one partition in one leader epoch.
//
// Followers tell it how far they have fetched and flushed. `Leadership` (leadership.ts) computes the high
// watermark from that: the offset below which every in-sync replica has every record. When the high
// watermark advances, this class acknowledges the produce requests that wait for it, and wakes consumers.
//
// Invariants:
//   1. A waiting request succeeds only when its offset is below the high watermark.
//   2. The high watermark never moves back within an epoch. `#announceMove` asserts that.
//   3. After `end`, every waiting request has failed, and the producer retries at the new leader.

import { type LeaderEpoch, MillraceError, type NodeId, type Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { type EpochEnd, type FlushWaiter, FlushWaiters, type Log } from "@millrace/storage";
import { FollowerStarts } from "./follower-starts.js";
import { divergence, type FollowerEnd, mustStartAgain } from "./follower-step.js";
import {
  type FollowerSession,
  type IsrMember,
  type IsrProposal,
  Leadership,
  type ReplicatedPartition,
} from "./leadership.js";

export interface ReplicaLeaderOptions {
  readonly log: Log;
  readonly nodeId: NodeId;
  readonly partition: ReplicatedPartition;
  /** As far as this node knew it before. */
  readonly highWatermark: Offset;
  readonly minInsyncReplicas: number;
  /** The high watermark or the log's start moved. */
  readonly onMoved: () => void;
  /** Another ISR may be due. */
  readonly onIsrDue: (leader: ReplicaLeader) => void;
}

export class ReplicaLeader {
  readonly log: Log;
  readonly followerStarts = new FollowerStarts(() =>
    this.#partition.isr.filter((nodeId) => nodeId !== this.nodeId),
  );
  readonly #options: ReplicaLeaderOptions;
  readonly #leadership: Leadership;
  /** These waiters' records are flushed here, but not yet on all replicas. */
  readonly #waiters = new FlushWaiters();
  readonly #followers = new Set<() => void>();
  readonly #unsubscribe: () => void;
  #partition: ReplicatedPartition;
  #minInsyncReplicas: number;
  #startOffset: Offset;
  #isOver = false;

  constructor(options: ReplicaLeaderOptions) {
    const { log, highWatermark } = options;
    this.log = log;
    this.#options = options;
    this.#partition = options.partition;
    this.#minInsyncReplicas = options.minInsyncReplicas;
    this.#startOffset = log.logStartOffset;
    this.#leadership = new Leadership({
      ...options,
      startOffset: log.logEndOffset,
      highWatermark: Math.min(highWatermark, log.flushedOffset),
    });
    this.#unsubscribe = log.subscribe(() => this.#logMoved(), { hearsWrites: true });
    this.#logMoved();
    log.committed.moveTo(this.highWatermark);
  }

  /** This broker's id. */
  get nodeId(): NodeId {
    return this.#options.nodeId;
  }

  get epoch(): LeaderEpoch {
    return this.#leadership.epoch;
  }

  get highWatermark(): Offset {
    return this.#leadership.highWatermark;
  }

  /** Whether the high watermark covers all that an earlier leader may have shown to clients. */
  get isCaughtUp(): boolean {
    return this.#leadership.isCaughtUp;
  }

  /** This node leads no more, or leads under another epoch. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Each follower with how many records it is behind. */
  *lags(): Iterable<readonly [NodeId, number]> {
    for (const nodeId of this.#partition.replicas) {
      if (nodeId !== this.nodeId) {
        yield [nodeId, this.#leadership.lagOf(nodeId, this.log.logStartOffset)];
      }
    }
  }

  /** Whether enough replicas are in sync for `acks=all`. */
  get hasEnoughReplicas(): boolean {
    return this.#partition.isr.length >= this.#minInsyncReplicas;
  }

  /**
   * Whether a reassignment is about to delete this replica. A record that only this log has would
   * then be lost without any failure, so `acks=1` waits for the replicas too.
   */
  get isLeaving(): boolean {
    return (
      this.#partition.removingReplicas?.includes(this.nodeId) === true && this.hasEnoughReplicas
    );
  }

  /** Whether enough replicas are in sync, and each has confirmed the whole log to this leader. */
  get areReplicasEqual(): boolean {
    const isEqual = (nodeId: NodeId): boolean => this.#leadership.lagOf(nodeId, -1) === 0;
    return this.hasEnoughReplicas && this.#partition.isr.every(isEqual);
  }

  get minInsyncReplicas(): number {
    return this.#minInsyncReplicas;
  }

  /**
   * Notifies `waiter` when every in-sync replica has `offset`, as durably as the topic requires, or
   * never will.
   */
  awaitReplicas(offset: Offset, waiter: FlushWaiter): void {
    this.log.awaitFlush(offset, {
      flushed: (isSynced) => {
        if (this.#isOver) {
          waiter.failed(notLeader());
        } else if (offset < this.highWatermark) {
          waiter.flushed(isSynced);
        } else {
          this.#waiters.add(offset, waiter);
        }
      },
      failed: (error) => waiter.failed(error),
    });
  }

  update(partition: ReplicatedPartition, minInsyncReplicas: number): void {
    this.#partition = partition;
    this.#minInsyncReplicas = minInsyncReplicas;
    const before = this.highWatermark;
    this.#leadership.update(partition);
    this.#leadership.configure(minInsyncReplicas);
    this.#announceMove(before);
    this.followerStarts.review();
    this.#considerIsr();
  }

  /**
   * Calls back when there may be something new for a follower. Returns the unsubscribe function.
   */
  watch(callback: () => void): () => void {
    this.#followers.add(callback);
    return () => this.#followers.delete(callback);
  }

  /** Where the follower's log leaves this one; undefined: it does not. */
  divergence(follower: FollowerEnd): EpochEnd | undefined {
    return divergence(this.log, follower);
  }

  /** Whether the follower may have other records than those that this log has deleted. */
  mustStartAgain(
    nodeId: NodeId,
    follower: FollowerEnd & { readonly logStartOffset: Offset },
  ): boolean {
    return mustStartAgain(this.log, follower, this.#leadership.isVerified(nodeId));
  }

  /**
   * A follower whose log does not diverge fetched from `offset` on. False: it has to say it again.
   */
  fetched(
    session: FollowerSession,
    follower: { readonly offset: Offset; readonly flushedOffset: Offset },
  ): boolean {
    const before = this.highWatermark;
    const isTaken = this.#leadership.fetched(session, follower);
    this.#announceMove(before);
    this.#considerIsr();
    return isTaken;
  }

  /**
   * A follower flushed its log up to there; -1: it is damaged. Returns whether the follower may
   * forget it.
   */
  flushed(session: FollowerSession, flushedOffset: Offset): boolean {
    const before = this.highWatermark;
    this.#leadership.flushed(session, flushedOffset);
    this.#announceMove(before);
    if (flushedOffset < 0) {
      this.#noteDamage();
      this.#options.onIsrDue(this);
      return this.#leadership.mayStartAnew(session.nodeId);
    }
    this.#considerIsr();
    return false;
  }

  /** Whether the log is damaged, and another replica in sync will lead in its place. */
  handsOver(): boolean {
    if (this.log.damage !== undefined) {
      this.#options.onIsrDue(this);
    }
    return this.log.damage !== undefined && this.#partition.isr.length > 1;
  }

  /** Whether a follower that has this log up to `offset`, and further records, should lead. */
  mayHandOverAt(offset: Offset): boolean {
    return this.#leadership.mayHandOverAt(offset);
  }

  handOverTo(follower: IsrMember): void {
    this.#leadership.handOverTo(follower);
    this.#options.onIsrDue(this);
  }

  /** To be called now and then: finds replicas that are late, and damage of the log itself. */
  check(nowMs: number, lagMaxMs: number): void {
    const { writtenOffset } = this.log;
    this.#leadership.checkLag({ nowMs, writtenOffset, lagMaxMs });
    this.#options.onIsrDue(this);
  }

  propose(isLive: (follower: FollowerSession) => boolean): IsrProposal | undefined {
    this.#noteDamage();
    return this.#isOver ? undefined : this.#leadership.propose(isLive);
  }

  /** Ends all waits, because another node leads, or this one under a new epoch. */
  end(): void {
    this.#isOver = true;
    this.#unsubscribe();
    this.#waiters.refuseFrom(0, notLeader());
    this.followerStarts.end(notLeader());
    this.#tellFollowers();
    this.#followers.clear();
  }

  /** A log reports no event when it is quarantined, so each decision about the ISR looks first. */
  #noteDamage(): void {
    if (this.log.damage !== undefined) {
      this.#leadership.ownLogIsDamaged();
    }
  }

  #logMoved(): void {
    const { flushedOffset, logEndOffset: endOffset, logStartOffset } = this.log;
    const hasStartMoved = logStartOffset !== this.#startOffset;
    this.#startOffset = logStartOffset;
    const before = this.highWatermark;
    this.#leadership.ownLog({ flushedOffset, endOffset });
    this.#announceMove(before, hasStartMoved);
    this.#tellFollowers();
  }

  /**
   * Notifies producers, consumers and followers if the high watermark has advanced from `before`.
   * Call it after each change of `#leadership`.
   */
  #announceMove(before: Offset, hasStartMoved = false): void {
    if (this.highWatermark < before) {
      const details = { before, after: this.highWatermark };
      assertInvariant(false, "a leader's high watermark never moves back", details);
    }
    const hasAdvanced = this.highWatermark > before;
    if (hasAdvanced) {
      const isSynced = this.log.config.flush === "sync";
      this.log.committed.moveTo(this.highWatermark);
      this.#waiters.complete(this.highWatermark, isSynced ? this.highWatermark : 0);
      this.#tellFollowers();
    }
    if (hasAdvanced || hasStartMoved) {
      this.#options.onMoved();
    }
  }

  /** With all replicas in sync, nothing but the time can change that. */
  #considerIsr(): void {
    const { isr, replicas } = this.#partition;
    if (isr.length < replicas.length) {
      this.#options.onIsrDue(this);
    }
  }

  #tellFollowers(): void {
    for (const tell of this.#followers) {
      tell();
    }
  }
}

const notLeader = (): MillraceError =>
  new MillraceError("NOT_LEADER_OR_FOLLOWER", "another node leads the partition now");
