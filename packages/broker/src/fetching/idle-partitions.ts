// Divides the partitions of a fetch session into idle ones, which it has read to their end, and due
// ones. A fetch visits only the due ones, so its cost depends on the partitions with records.
//
// Invariant: each member is due, or has a watcher that makes it due.

import { YoungMap, YoungSet } from "@millrace/runtime";
import type { Isolation, Partition } from "../partitions/partition.js";

/** Some changes notify no watcher, such as a revoked ACL, so a fetch visits all this often. */
const SKIPPED_MS_MAX = 500;

export class IdlePartitions<Member> {
  readonly #endWait: () => void;
  readonly #due = new YoungSet<Member>();
  /** A watch outlasts the idleness, because an open transaction's records get readable later. */
  readonly #unwatchers = new YoungMap<Member, () => void>();
  #isolation: Isolation = 0;
  #expiresAtMs = Number.NEGATIVE_INFINITY;

  /** @param endWait ends the wait of the session's parked fetch, if there is one */
  constructor(endWait: () => void) {
    this.#endWait = endWait;
  }

  /** Returns the members that a fetch must visit, in any order. */
  due(nowMs: number): Member[] {
    if (nowMs >= this.#expiresAtMs) {
      this.#expiresAtMs = nowMs + SKIPPED_MS_MAX;
      for (const member of this.#unwatchers.keys()) {
        this.#due.add(member);
      }
    }
    return this.#due.toArray();
  }

  /** Sets the isolation of the fetch that begins. */
  readWith(isolation: Isolation): void {
    this.#isolation = isolation;
  }

  /** Makes a member idle whose offset is the partition's high watermark. */
  add(member: Member, partition: Partition): void {
    const { highWatermark, leaderEpoch, logStartOffset } = partition;
    const onChange = (): void => {
      const endsWait =
        partition.isRemoved ||
        !partition.isLeading ||
        partition.leaderEpoch !== leaderEpoch ||
        partition.readableEnd(this.#isolation) > highWatermark;
      const hasMoved =
        partition.highWatermark !== highWatermark || partition.logStartOffset !== logStartOffset;
      if (endsWait) {
        this.makeDue(member);
        this.#endWait();
      } else if (hasMoved) {
        this.#due.add(member);
      }
    };
    this.#unwatchers.get(member)?.();
    this.#unwatchers.set(member, partition.watch(onChange));
    this.#due.delete(member);
  }

  /** Call it also for a new member. */
  makeDue(member: Member): void {
    this.#unwatch(member);
    this.#due.add(member);
  }

  /** Forgets a member that has left the session. */
  forget(member: Member): void {
    this.#unwatch(member);
    this.#due.delete(member);
  }

  /** Makes all members due, and ends their watches. */
  clear(): void {
    for (const member of this.#unwatchers.keys()) {
      this.makeDue(member);
    }
  }

  #unwatch(member: Member): void {
    this.#unwatchers.get(member)?.();
    this.#unwatchers.delete(member);
  }
}
