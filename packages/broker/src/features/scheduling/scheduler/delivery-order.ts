// Orders the overdue records of all partitions of the delay log that this broker leads. Each of those
// has a spool of its own for a target, and a spool waits while another has an earlier record.
//
// Every turn costs a batch, and three synced writes. Three rules therefore bound the cost:
//   1. Only an overdue record holds others up, so deliveries on time never take turns.
//   2. A spool with a large backlog may run a second ahead of the others.
//   3. A spool stops waiting for a record that does not move, as behind an open transaction.

import type { TopicId } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { PartitionName } from "../../../util/partition-map.js";
import type { Spool } from "../delivery/spool.js";

/** A record is overdue after this time. It is also the lead that a large backlog may take. */
const OVERDUE_MS = 1_000;
const LARGE_BACKLOG = 250;
const PATIENCE_MS = 3_000;
/** The time of the records of a partition that has not been read yet. */
export const UNKNOWN_TIME = -1;

/** A scheduler, as the others see it. */
export interface OrderedScheduler {
  spoolOf(target: PartitionName): Spool | undefined;
  /** Returns the earliest time of the entries that have not reached a spool, and may be for the topic. */
  unreleasedSinceMs(topicId: TopicId): number;
  /** Lets a waiting spool ask again. */
  resume(spool: Spool): void;
}

/** The state of a spool while others have overdue records. */
interface Turns {
  /** The time of the record that it waits for, and the monotonic time since which it does. */
  awaited?: { readonly timeMs: number; readonly sinceMs: number } | undefined;
  /** Records up to this time hold it up no longer. */
  ignoredUntilMs: number;
  leadMs: number;
}

export class DeliveryOrder {
  readonly #clock: Clock;
  readonly #schedulers: () => readonly (OrderedScheduler | undefined)[];
  readonly #turns = new WeakMap<Spool, Turns>();

  /** @param schedulers returns one for each led partition; undefined for one that has not started */
  constructor(clock: Clock, schedulers: () => readonly (OrderedScheduler | undefined)[]) {
    this.#clock = clock;
    this.#schedulers = schedulers;
  }

  /** Returns the latest time of the records that the spool may deliver now; undefined if it must wait. */
  limitOf(spool: Spool): number | undefined {
    const ownMs = spool.overdueSinceMs;
    const others = ownMs === undefined ? [] : this.#overdueTimes(spool, ownMs);
    if (ownMs === undefined || others.length === 0) {
      this.#turns.delete(spool);
      return Number.POSITIVE_INFINITY;
    }
    const turns = this.#turns.get(spool) ?? { ignoredUntilMs: Number.NEGATIVE_INFINITY, leadMs: 0 };
    this.#turns.set(spool, turns);
    turns.leadMs = spool.dueCount > LARGE_BACKLOG ? OVERDUE_MS : turns.leadMs;
    const timeMs = Math.min(...others.filter((each) => each > turns.ignoredUntilMs));
    if (ownMs <= timeMs + turns.leadMs) {
      turns.awaited = undefined;
      return timeMs + turns.leadMs;
    }
    const nowMs = this.#clock.monotonicMs();
    if (turns.awaited?.timeMs !== timeMs) {
      turns.awaited = { timeMs, sinceMs: nowMs };
    }
    if (nowMs - turns.awaited.sinceMs < PATIENCE_MS) {
      return undefined;
    }
    turns.ignoredUntilMs = timeMs;
    return this.limitOf(spool);
  }

  /** Gives the other spools of the target their turns. */
  delivered(spool: Spool): void {
    for (const scheduler of this.#schedulers()) {
      const other = scheduler?.spoolOf(spool);
      const turns = other && other !== spool ? this.#turns.get(other) : undefined;
      if (other !== undefined && turns?.awaited !== undefined) {
        // Very many records can have one time.
        turns.awaited = undefined;
        scheduler?.resume(other);
      }
    }
  }

  /** The target is probably unavailable for all its spools, so none of them is to blame. */
  failed(spool: Spool): void {
    this.#turns.delete(spool);
  }

  #overdueTimes(spool: Spool, ownMs: number): number[] {
    const overdueMs = this.#clock.nowMs() - OVERDUE_MS;
    const times = this.#schedulers().flatMap((scheduler) => {
      const other = scheduler?.spoolOf(spool);
      const dueMs = other === spool ? undefined : other?.overdueSinceMs;
      // A record that is on time waits only for a delivery, and not for a partition that is loading or blocked.
      const unreleasedMs =
        ownMs < overdueMs
          ? (scheduler?.unreleasedSinceMs(spool.topicId) ?? UNKNOWN_TIME)
          : undefined;
      return [dueMs ?? overdueMs, unreleasedMs ?? overdueMs];
    });
    return times.filter((timeMs) => timeMs < overdueMs);
  }
}
