// The only place that guesses why work waits. It does so from counts and offsets, where no owner states
// a reason: for Kafka's clients, and for a member that is absent or new.

import { queueWaits, STUCK_AFTER_MS, type Wait } from "@millrace/protocol";
import type { QueueSettings } from "../features/queue-types.js";
import type { PartitionLag, RecordWait } from "./partition-lag.js";
import { nameOf, type PartitionReport, type QueueFacts } from "./work-sources.js";

/** Remembers earlier checks of a group. */
export class Sightings {
  /** The time since which each place has been seen waiting. */
  #waitingSince = new Map<string, number>();
  #committed = new Map<string, number | null>();
  #advancedAtMs = Number.NEGATIVE_INFINITY;

  /** Returns for how long each of the places has been seen, and forgets all others. */
  waitedMs(places: readonly string[], nowMs: number): number[] {
    const starts = places.map((place) => this.#waitingSince.get(place) ?? nowMs);
    this.#waitingSince = new Map(places.map((place, index) => [place, starts[index] as number]));
    return starts.map((sinceMs) => nowMs - sinceMs);
  }

  /** Consumers that assign partitions themselves commit without being members. */
  isAdvancing(rows: readonly PartitionLag[], nowMs: number): boolean {
    const before = this.#committed;
    this.#committed = new Map(rows.map((row) => [nameOf(row), row.committedOffset]));
    if (
      rows.some((row) => (row.committedOffset ?? 0) > (before.get(nameOf(row)) ?? Number.MAX_VALUE))
    ) {
      this.#advancedAtMs = nowMs;
    }
    return nowMs - this.#advancedAtMs < STUCK_AFTER_MS;
  }
}

/** Returns the members that work through an old backlog. Their other partitions may wait for their turn. */
export const catchingUp = (rows: readonly PartitionLag[]): ReadonlySet<string | null> =>
  new Set(
    rows
      .filter(
        ({ lagMs, waitedMs }) => (lagMs ?? 0) >= STUCK_AFTER_MS && (waitedMs ?? 0) < STUCK_AFTER_MS,
      )
      .flatMap(({ memberId }) => memberId ?? []),
  );

export function guessPartitionWaits(
  { memberId, waitedMs }: PartitionLag,
  { held }: PartitionReport,
  busyMembers: ReadonlySet<string | null>,
): RecordWait[] {
  const forMs = waitedMs ?? 0;
  if (held?.isPaused) {
    return [{ reason: "consumer-paused", forMs }];
  }
  const waits: RecordWait[] = [
    { reason: busyMembers.has(memberId) ? "awaiting-turn" : "unexplained", forMs },
  ];
  return held ? [...waits, { reason: "handling", forMs: held.busyMs, offset: held.offset }] : waits;
}

/** Returns the waits of each partition. Without the settings, a pause or a limit looks like a stall. */
export function guessQueueWaits(
  rows: readonly PartitionLag[],
  facts: ReadonlyMap<string, QueueFacts>,
  { maxRunning = Number.MAX_VALUE, maxRunningPerKey, paused, rateLimit }: Partial<QueueSettings>,
  memberCount: number,
): Wait[][] {
  // The partitions take turns at a rate limit.
  const turnMs = rateLimit ? (rows.length * rateLimit.perMs) / rateLimit.max : 0;
  const partitions = rows.map((row) => {
    const { delayed = 0, oldestTimestamp = null, running = 0, waiting = 0 } = row.queue ?? {};
    const isLimited = running >= maxRunning || (running > 0 && maxRunningPerKey !== undefined);
    const forMs = row.waitedMs ?? 0;
    const waits: Wait[] = delayed > 0 ? [{ reason: "backing-off", forMs: 0 }] : [];
    const hasJobs = waiting > 0 && oldestTimestamp !== null;
    if (paused) {
      waits.push({ reason: "paused", forMs });
    } else if (hasJobs) {
      waits.push({ reason: isLimited || rateLimit ? "limited" : "awaiting-worker", forMs });
      waits.push(...(isLimited ? [] : [{ reason: "unserved", forMs: forMs - turnMs } as const]));
    }
    return {
      waiting: hasJobs ? waiting : 0,
      running,
      waits,
      activity: facts.get(nameOf(row))?.activity,
    };
  });
  return queueWaits(partitions, { count: memberCount, pausedCount: 0 });
}
