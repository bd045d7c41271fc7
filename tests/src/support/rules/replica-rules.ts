// What must hold at every change of a replica, whatever happens: one leader for each epoch, a high watermark that never goes
// back within one, nothing committed that is cut, and nothing committed before enough replicas have synced it. Pure.

import type { Removal } from "./isr-rule.js";

/** A replica after a change, as its node sees it. */
export interface ReplicaState {
  readonly nodeId: number;
  readonly topic: string;
  readonly partition: number;
  readonly isLeader: boolean;
  readonly leaderEpoch: number;
  readonly logEndOffset: number;
  readonly flushedOffset: number;
  readonly highWatermark: number;
}

/** A follower tells its leader that it has synced all below `claimedOffset`. */
export interface FlushClaim
  extends Pick<ReplicaState, "nodeId" | "topic" | "partition" | "flushedOffset"> {
  readonly claimedOffset: number;
}

/** What all replicas of a partition said until now. */
interface PartitionFacts {
  /** By node. */
  readonly replicas: Map<number, ReplicaState>;
  /** By epoch. */
  readonly leaders: Map<number, number>;
  /** By epoch, of its leader. */
  readonly highWatermarks: Map<number, number>;
}

const PROBLEMS_MAX = 10;

export class ReplicaRules {
  readonly problems: string[] = [];
  readonly #minInsyncReplicas: number;
  readonly #partitions = new Map<string, PartitionFacts>();
  /** Their disks lost records, or will be found to have. */
  readonly #unlucky = new Set<number>();
  /** Replicas that a move has deleted. A later move may begin them again. */
  readonly #removed = new Set<string>();

  constructor(minInsyncReplicas: number) {
    this.#minInsyncReplicas = minInsyncReplicas;
  }

  /** Leaders there were, over all partitions. */
  get elections(): number {
    return [...this.#partitions.values()].reduce((sum, { leaders }) => sum + leaders.size, 0);
  }

  changed(state: ReplicaState): void {
    const name = `${state.topic}-${state.partition}`;
    const facts = this.#facts(name);
    const before = facts.replicas.get(state.nodeId);
    facts.replicas.set(state.nodeId, state);
    const { nodeId, leaderEpoch, logEndOffset, highWatermark } = state;
    const isCut = before !== undefined && logEndOffset < before.highWatermark;
    const isNew = logEndOffset === 0 && this.#removed.has(`${name} ${nodeId}`);
    if (isCut && !isNew && !this.#unlucky.has(nodeId)) {
      this.#report(
        `${name}: node ${nodeId} cut its log to ${logEndOffset}, though all below ${before.highWatermark} is committed`,
      );
    }
    if (!state.isLeader) {
      return;
    }
    const leader = facts.leaders.get(leaderEpoch) ?? nodeId;
    facts.leaders.set(leaderEpoch, leader);
    if (leader !== nodeId) {
      this.#report(`${name}: nodes ${leader} and ${nodeId} both lead in epoch ${leaderEpoch}`);
    }
    const highest = facts.highWatermarks.get(leaderEpoch) ?? 0;
    facts.highWatermarks.set(leaderEpoch, Math.max(highest, highWatermark));
    if (highWatermark < highest) {
      this.#report(
        `${name}: the high watermark of epoch ${leaderEpoch} went back from ${highest} to ${highWatermark}`,
      );
    } else if (highWatermark > highest) {
      this.#checkHolders(name, facts, highWatermark);
    }
  }

  claimed({ claimedOffset, flushedOffset, nodeId, partition, topic }: FlushClaim): void {
    if (claimedOffset > flushedOffset) {
      this.#report(
        `${topic}-${partition}: broker ${nodeId} claims to have synced to ${claimedOffset}, and has synced to ${flushedOffset}`,
      );
    }
  }

  /** The node's disk loses records: it may have less than it had, and what it said before may be on its way. */
  diskLost(nodeId: number): void {
    this.#unlucky.add(nodeId);
  }

  removed({ nodeIds, partition, problem, topic }: Removal): void {
    for (const nodeId of nodeIds) {
      this.#removed.add(`${topic}-${partition} ${nodeId}`);
    }
    if (problem !== undefined) {
      this.#report(problem);
    }
  }

  #checkHolders(name: string, { replicas }: PartitionFacts, highWatermark: number): void {
    const states = [...replicas.values()];
    const holders = states.filter(
      ({ nodeId, flushedOffset }) => flushedOffset >= highWatermark || this.#unlucky.has(nodeId),
    );
    if (holders.length < this.#minInsyncReplicas) {
      const marks = states.map(({ nodeId, flushedOffset }) => `node ${nodeId} to ${flushedOffset}`);
      this.#report(
        `${name}: all below ${highWatermark} counts as committed, and is synced on ${holders.length} replicas (${marks.join(", ")})`,
      );
    }
  }

  #facts(name: string): PartitionFacts {
    const known = this.#partitions.get(name);
    if (known !== undefined) {
      return known;
    }
    const facts = { replicas: new Map(), leaders: new Map(), highWatermarks: new Map() };
    this.#partitions.set(name, facts);
    return facts;
  }

  #report(problem: string): void {
    if (this.problems.length < PROBLEMS_MAX) {
      this.problems.push(problem);
    }
  }
}
