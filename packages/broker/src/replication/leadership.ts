// A leader's view of its partition's replicas, from which the high watermark and the ISR follow.
// Pure: the time and all offsets come from outside. One object is one leader epoch.
//
// Two rules keep acknowledged records. The high watermark counts each replica that the controller
// may have in the ISR by now, not only those that it is known to have. And a replica joins the ISR
// only when it holds all that this leader began with: an earlier leader may have acknowledged it.
//
// A restart may have cost the leader acknowledged records. So until the ISR has confirmed its log,
// it hands over to a follower that has this log and more (ADR 63).

import type { LeaderEpoch, NodeId, Offset } from "@millrace/protocol";

/** A partition's state in the metadata. */
export interface ReplicatedPartition {
  readonly replicas: readonly NodeId[];
  readonly removingReplicas?: readonly NodeId[];
  readonly isr: readonly NodeId[];
  /**
   * Not in sync, but with all that was acknowledged: they may lead when no replica in sync is left
   * (KIP-966).
   */
  readonly eligibleLeaderReplicas: readonly NodeId[];
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: number;
  /** @internal Restarted replicas. They are the last choice as leader until the next proposal. */
  readonly reportedLogs?: readonly { readonly nodeId: NodeId }[] | undefined;
}

/** A connection on which a follower fetches. */
export interface FollowerSession {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
  readonly number: number;
  /**
   * A later report has the same or a higher order. A connection that was accepted later comes
   * first, unless the follower is known to have used the earlier one since.
   */
  readonly order: number;
}

export interface IsrMember {
  readonly nodeId: NodeId;
  /** The broker epoch of a joining replica; -1 for those that stay. */
  readonly brokerEpoch: number;
}

/** An ISR change that the leader proposes to the controller. */
export interface IsrProposal {
  /** The partition epoch that the proposal is based on. */
  readonly partitionEpoch: number;
  readonly isr: readonly IsrMember[];
  /** Replicas whose logs are corrupt, or lack committed records. They may not lead. */
  readonly damaged: readonly NodeId[];
}

interface Follower {
  readonly session: FollowerSession;
  readonly order: number;
  /** Its log is the leader's up to here. */
  matchedOffset: Offset;
  flushedOffset: Offset;
  isDamaged: boolean;
}

/** The offset that a replica must reach to prove that it keeps up. */
interface Target {
  readonly offset: Offset;
  readonly sinceMs: number;
}

/** The offsets of the leader's own log. */
export interface OwnLog {
  readonly flushedOffset: Offset;
  readonly endOffset: Offset;
}

export interface LeadershipOptions {
  readonly nodeId: NodeId;
  readonly partition: ReplicatedPartition;
  /** Where the log ends when this node begins to lead. */
  readonly startOffset: Offset;
  /** As far as this node knew it as a follower. */
  readonly highWatermark: Offset;
  readonly minInsyncReplicas: number;
}

export class Leadership {
  readonly epoch: LeaderEpoch;
  readonly #nodeId: NodeId;
  readonly #followers = new Map<NodeId, Follower>();
  /** Those that this leader asked to add since the partition's entry last changed. */
  readonly #proposed = new Set<NodeId>();
  readonly #targets = new Map<NodeId, Target>();
  readonly #late = new Set<NodeId>();
  #partition: ReplicatedPartition;
  #minInsyncReplicas: number;
  #startOffset: Offset;
  #endOffset: Offset;
  #flushedOffset: Offset;
  #highWatermark: Offset;
  #isDamaged = false;
  /** Enough replicas have had all that this leader began with, so clients may know that end. */
  #isConfirmed = false;
  /** The follower with a longer log. Nothing is committed until it leads, or is gone. */
  #successor: FollowerSession | undefined;

  constructor(options: LeadershipOptions) {
    this.epoch = options.partition.leaderEpoch;
    this.#nodeId = options.nodeId;
    this.#partition = options.partition;
    this.#startOffset = options.startOffset;
    this.#endOffset = options.startOffset;
    this.#highWatermark = options.highWatermark;
    this.#flushedOffset = options.highWatermark;
    this.#minInsyncReplicas = options.minInsyncReplicas;
  }

  /** Everything below is flushed on each replica in sync. Never goes back. */
  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /**
   * Whether the high watermark has reached what the log held when this node began to lead. Until
   * then an earlier leader may have shown clients more (KIP-207).
   */
  get isCaughtUp(): boolean {
    return this.#highWatermark >= this.#startOffset;
  }

  /**
   * The leader's own log moved: forward, or back when a full disk took back what was not written.
   * To be called before the next append after that.
   */
  ownLog({ flushedOffset, endOffset }: OwnLog): void {
    this.#flushedOffset = flushedOffset;
    if (endOffset < this.#endOffset) {
      // Others will be written in their place.
      this.#startOffset = Math.min(this.#startOffset, endOffset);
      for (const follower of this.#followers.values()) {
        follower.matchedOffset = Math.min(follower.matchedOffset, endOffset);
      }
    }
    this.#endOffset = endOffset;
    this.#advance();
  }

  /** The leader's own log is damaged: another replica in sync has to lead. */
  ownLogIsDamaged(): void {
    this.#isDamaged = true;
  }

  /** @internal Whether a follower that has this log up to `offset`, and further records, should lead. */
  mayHandOverAt(offset: Offset): boolean {
    return !this.#isConfirmed && offset >= Math.max(this.#highWatermark, this.#startOffset);
  }

  /** @internal The first of several followers is chosen. The others offer their logs to that one. */
  handOverTo({ brokerEpoch, nodeId }: IsrMember): void {
    // It has no fetch that counts yet.
    this.#successor ??= { nodeId, brokerEpoch, number: 0, order: 0 };
  }

  configure(minInsyncReplicas: number): void {
    this.#minInsyncReplicas = minInsyncReplicas;
    this.#advance();
  }

  /** The partition's entry in the metadata changed, within this leader epoch. */
  update(partition: ReplicatedPartition): void {
    if (partition.partitionEpoch <= this.#partition.partitionEpoch) {
      return;
    }
    this.#partition = partition;
    // Proposals that are based on an older entry are refused from now on.
    this.#proposed.clear();
    for (const nodeId of this.#followers.keys()) {
      if (!partition.replicas.includes(nodeId)) {
        this.#followers.delete(nodeId);
      }
    }
    for (const nodeId of this.#targets.keys()) {
      if (!partition.isr.includes(nodeId)) {
        this.#targets.delete(nodeId);
        this.#late.delete(nodeId);
      }
    }
    this.#advance();
  }

  /**
   * A follower fetched from `offset` on, and its log is the leader's up to there (`divergence`).
   * False: something that it said on another connection may be newer. It has to say it again.
   */
  fetched(
    session: FollowerSession,
    log: { readonly offset: Offset; readonly flushedOffset: Offset },
  ): boolean {
    const { nodeId, order } = session;
    const known = this.#followers.get(nodeId);
    if (
      (known !== undefined && known.order > order) ||
      !this.#partition.replicas.includes(nodeId)
    ) {
      return false;
    }
    this.#followers.set(nodeId, {
      session,
      order,
      matchedOffset: log.offset,
      flushedOffset: log.flushedOffset,
      isDamaged: false,
    });
    this.#advance();
    return true;
  }

  /** A follower flushed its log up to `flushedOffset`; -1: its log is damaged. */
  flushed(session: FollowerSession, flushedOffset: Offset): void {
    const follower = this.#followers.get(session.nodeId);
    if (flushedOffset < 0 && (follower?.order ?? 0) <= session.order) {
      const nothing = { matchedOffset: -1, flushedOffset: -1 };
      this.#followers.set(session.nodeId, {
        session,
        order: session.order,
        ...nothing,
        isDamaged: true,
      });
    } else if (follower?.session.number === session.number) {
      follower.flushedOffset = flushedOffset;
      this.#advance();
    }
  }

  /**
   * To be called now and then. A replica is late when it has not flushed within `lagMaxMs` what was
   * written when that time began.
   */
  checkLag(now: {
    readonly nowMs: number;
    readonly writtenOffset: Offset;
    readonly lagMaxMs: number;
  }): void {
    for (const nodeId of this.#partition.isr.filter((id) => id !== this.#nodeId)) {
      const target = this.#targets.get(nodeId);
      const countedOffset = this.#countedOffset(nodeId);
      if (countedOffset >= now.writtenOffset) {
        this.#targets.delete(nodeId);
        this.#late.delete(nodeId);
      } else if (target === undefined || countedOffset >= target.offset) {
        this.#targets.set(nodeId, { offset: now.writtenOffset, sinceMs: now.nowMs });
        this.#late.delete(nodeId);
      } else if (now.nowMs - target.sinceMs >= now.lagMaxMs) {
        this.#late.add(nodeId);
      }
    }
  }

  /**
   * The ISR as it should be, if the controller has to be asked for it. Ask for one at a time, and
   * again after any failure: what became of the one before may be unknown.
   * @param isLive whether the follower is still the broker that the cluster knows, as far as the
   *   leader can tell
   */
  propose(isLive: (follower: FollowerSession) => boolean): IsrProposal | undefined {
    const successor = this.#successor;
    const { partitionEpoch, replicas } = this.#partition;
    if (successor !== undefined && replicas.includes(successor.nodeId) && isLive(successor)) {
      const { brokerEpoch, nodeId } = successor;
      this.#proposed.add(nodeId);
      return { partitionEpoch, isr: [{ nodeId, brokerEpoch }], damaged: [] };
    }
    this.#successor = undefined;
    return this.#proposeIsr(isLive);
  }

  #proposeIsr(isLive: (follower: FollowerSession) => boolean): IsrProposal | undefined {
    const { isr, eligibleLeaderReplicas: eligible, partitionEpoch, replicas } = this.#partition;
    const damaged = [...isr, ...eligible].filter(
      (nodeId) => this.#isDamagedReplica(nodeId) || this.#wentBack(nodeId),
    );
    const intact = isr.filter((nodeId) => !damaged.includes(nodeId));
    const keepingUp = intact.filter((nodeId) => !this.#late.has(nodeId));
    // If only late ones are left, this leader is damaged, and they may never get past the damage.
    // They have all that was committed, so one of them takes over. An eligible replica may be
    // fitter, though: an empty ISR lets the controller choose among them all.
    const hasEligible = eligible.some((nodeId) => !damaged.includes(nodeId));
    const staying = keepingUp.length > 0 || hasEligible ? keepingUp : intact;
    // Perhaps the controller has added them by now, perhaps it will. Once it has taken this one, it
    // no longer can.
    const isUnsettled = this.#proposed.size > 0;
    // A replica that has all of a damaged log may still lack committed records.
    const candidates = isUnsettled || this.#isDamaged ? [] : replicas;
    const joining = candidates.flatMap((nodeId) =>
      isr.includes(nodeId) ? [] : this.#ready(nodeId, isLive),
    );
    const isChanged = staying.length < isr.length || damaged.length > 0 || joining.length > 0;
    // Eligible ones have all that was committed. Without them, the last one in sync has it, or what
    // is left of it.
    const hasHeirs = staying.length > 0 || hasEligible;
    if (!hasHeirs || !(isChanged || isUnsettled || this.#hasCheckedRestarts)) {
      return undefined;
    }
    for (const { nodeId } of joining) {
      this.#proposed.add(nodeId);
    }
    const members = staying.map((nodeId) => ({ nodeId, brokerEpoch: -1 }));
    return { partitionEpoch, isr: [...members, ...joining], damaged };
  }

  /**
   * Records that a follower surely lacks or has not flushed: all from `logStartOffset` on while it
   * has said nothing.
   */
  lagOf(nodeId: NodeId, logStartOffset: Offset): number {
    return Math.max(0, this.#endOffset - Math.max(logStartOffset, this.#countedOffset(nodeId)));
  }

  /**
   * Whether a replica that said its log is damaged may forget it: nothing counts on it, nothing will,
   * and this log can refill it.
   */
  mayStartAnew(nodeId: NodeId): boolean {
    return this.#isDamagedReplica(nodeId) && !this.#isCounted(nodeId) && !this.#isDamaged;
  }

  /** Whether the replica is known to have no other records than this log below the high watermark. */
  isVerified(nodeId: NodeId): boolean {
    return this.#isCounted(nodeId) || this.#countedOffset(nodeId) >= 0;
  }

  /** Whether the replica may lead next, or has been proposed for that. */
  #isCounted(nodeId: NodeId): boolean {
    const { isr, eligibleLeaderReplicas: eligible } = this.#partition;
    return isr.includes(nodeId) || eligible.includes(nodeId) || this.#proposed.has(nodeId);
  }

  #advance(): void {
    const { isr, replicas } = this.#partition;
    // With fewer in-sync replicas the records are not safe, whatever `acks` was, so consumers do
    // not see them (KIP-966).
    if (isr.length < Math.min(this.#minInsyncReplicas, replicas.length)) {
      return;
    }
    if (this.#successor !== undefined) {
      return;
    }
    const counted = this.#proposed.size === 0 ? isr : [...isr, ...this.#proposed];
    const least = counted.reduce(this.#lowerTo, Number.POSITIVE_INFINITY);
    this.#highWatermark = Math.max(this.#highWatermark, least);
    this.#isConfirmed ||= least >= this.#startOffset;
  }

  readonly #lowerTo = (least: Offset, nodeId: NodeId): Offset =>
    Math.min(least, this.#countedOffset(nodeId));

  /** Up to here the replica surely has this leader's log, flushed. */
  #countedOffset(nodeId: NodeId): Offset {
    if (nodeId === this.#nodeId) {
      return this.#flushedOffset;
    }
    const follower = this.#followers.get(nodeId);
    return follower === undefined ? -1 : Math.min(follower.matchedOffset, follower.flushedOffset);
  }

  /** The replica, if it may join. */
  #ready(nodeId: NodeId, isLive: (follower: FollowerSession) => boolean): readonly IsrMember[] {
    const session = this.#followers.get(nodeId)?.session;
    const isReady = session !== undefined && this.#hasAll(nodeId) && isLive(session);
    return isReady ? [{ nodeId, brokerEpoch: session.brokerEpoch }] : [];
  }

  /** Whether replicas have restarted, and those in the ISR have proved to be complete. */
  get #hasCheckedRestarts(): boolean {
    const { isr, reportedLogs } = this.#partition;
    const isChecked = (nodeId: NodeId): boolean => !isr.includes(nodeId) || this.#hasAll(nodeId);
    return reportedLogs?.every(({ nodeId }) => isChecked(nodeId)) === true;
  }

  /** Whether the replica has all that this leader, or an earlier one, may have acknowledged. */
  #hasAll(nodeId: NodeId): boolean {
    return this.#countedOffset(nodeId) >= Math.max(this.#highWatermark, this.#startOffset);
  }

  /** Whether a follower lacks committed records, as after a start on an old disk. */
  #wentBack(nodeId: NodeId): boolean {
    const follower = this.#followers.get(nodeId);
    return follower !== undefined && follower.matchedOffset < this.#highWatermark;
  }

  #isDamagedReplica(nodeId: NodeId): boolean {
    return nodeId === this.#nodeId
      ? this.#isDamaged
      : this.#followers.get(nodeId)?.isDamaged === true;
  }
}
