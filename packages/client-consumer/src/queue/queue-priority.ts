// Priority among a worker's topics. Each leader serves its partitions by rank, 0 first. Across
// leaders the worker keeps the order: it asks no leader for a rank while another has a better one.

import type { NodeId } from "@millrace/protocol";
import type { QueueLink } from "./queue-link.js";
import type { QueuePartition } from "./queue-record.js";

/** The worker's knowledge of one leader. */
interface Backlog {
  /** The best rank in which records may wait. */
  rank: number;
  /** When its last fetch began or ended, by the monotonic clock. */
  atMs: number;
  /** The worst rank of its fetch in flight; undefined without one. */
  askedUpTo: number | undefined;
}

/** Records of any rank may have reached a leader that has had no fetch for this long. */
const KNOWN_FOR_MS = 50;
/** A leader whose fetch takes longer holds back no other. */
export const SLOW_FETCH_MS = 1_000;
const NONE = Number.POSITIVE_INFINITY;

export class QueuePriority {
  readonly #link: QueueLink;
  readonly #backlogs = new Map<NodeId, Backlog>();
  /** The usable partitions at the last `choose`. */
  #byLeader = new Map<NodeId, QueuePartition[]>();

  constructor(link: QueueLink) {
    this.#link = link;
  }

  /** The topics of a pattern share its place in the list. */
  readonly rankOf = ({ topic }: QueuePartition): number => {
    const { pattern, ranking } = this.#link.config;
    return ranking.indexOf(ranking.includes(topic) ? topic : (pattern ?? ""));
  };

  /** Returns the partitions that may be asked now. */
  choose(usable: readonly QueuePartition[]): QueuePartition[] {
    this.#byLeader = Map.groupBy(usable, (assignedPartition) =>
      this.#link.leaderOf(assignedPartition),
    );
    const waiting = [...this.#byLeader.keys()].map((nodeId) => this.#waitingRank(nodeId));
    return [...this.#byLeader.values()].flatMap((assignedPartitions, index) => {
      const bestElsewhere = Math.min(...waiting.toSpliced(index, 1));
      return assignedPartitions.filter(
        (assignedPartition) => this.rankOf(assignedPartition) <= bestElsewhere,
      );
    });
  }

  /** Whether another leader's partitions wait for the response to this leader's fetch. */
  holdsBackOthers(nodeId: NodeId): boolean {
    const rank = this.#waitingRank(nodeId);
    if (rank > (this.#backlogs.get(nodeId)?.askedUpTo ?? NONE)) {
      // The response will say nothing about that rank.
      return false;
    }
    return [...this.#byLeader].some(
      ([otherId, assignedPartitions]) =>
        otherId !== nodeId && this.#worstOf(assignedPartitions) > rank,
    );
  }

  /** Whether the leader's fetch in flight leaves out some of these partitions. */
  isTooNarrow(nodeId: NodeId, assignedPartitions: readonly QueuePartition[]): boolean {
    return this.#worstOf(assignedPartitions) > (this.#backlogs.get(nodeId)?.askedUpTo ?? NONE);
  }

  asked(nodeId: NodeId, assignedPartitions: readonly QueuePartition[]): void {
    const rank = this.#waitingRank(nodeId);
    this.#backlogs.set(nodeId, {
      rank,
      atMs: this.#link.nowMs,
      askedUpTo: this.#worstOf(assignedPartitions),
    });
  }

  /** @param waitingRank the best rank of the fetch in which records still wait; -1 for none */
  answered(nodeId: NodeId, waitingRank: number): void {
    const askedUpTo = this.#backlogs.get(nodeId)?.askedUpTo ?? NONE;
    const unasked = this.#ranksOf(nodeId).filter((rank) => rank > askedUpTo);
    const rank = Math.min(waitingRank < 0 ? NONE : waitingRank, ...unasked);
    this.#backlogs.set(nodeId, { rank, atMs: this.#link.nowMs, askedUpTo: undefined });
  }

  /** Notes that the worker had no room for a record, which therefore waits again. */
  returned(assignedPartition: QueuePartition): void {
    const backlog = this.#backlogs.get(this.#link.leaderOf(assignedPartition));
    if (backlog !== undefined) {
      backlog.rank = Math.min(backlog.rank, this.rankOf(assignedPartition));
    }
  }

  #waitingRank(nodeId: NodeId): number {
    const backlog = this.#backlogs.get(nodeId);
    const ageMs = this.#link.nowMs - (backlog?.atMs ?? 0);
    if (nodeId < 0) {
      return NONE;
    }
    if (backlog?.askedUpTo !== undefined) {
      return ageMs < SLOW_FETCH_MS ? backlog.rank : NONE;
    }
    return backlog !== undefined && ageMs < KNOWN_FOR_MS
      ? backlog.rank
      : Math.min(...this.#ranksOf(nodeId));
  }

  #ranksOf(nodeId: NodeId): number[] {
    return this.#byLeader.get(nodeId)?.map(this.rankOf) ?? [];
  }

  #worstOf(assignedPartitions: readonly QueuePartition[]): number {
    return Math.max(...assignedPartitions.map(this.rankOf));
  }
}
