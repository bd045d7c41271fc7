// A member states in its heartbeats why its pending records do not finish. An unmoving offset
// does not show whether its partition is paused, waits for its turn, or has a handler that hangs.

import type { Offset, RequestOf, WaitReason } from "@millrace/protocol";
import type { PartitionActivity, PausedPartition } from "../partitions/consumer-health.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { RunUnderWay, RunWait } from "../processing/group-journal.js";
import type { Delivery } from "../reading/delivery.js";

export type Report = Pick<RequestOf<"consumerGroupHeartbeat">, "held" | "waits">;

/** Shorter work is left out, so that a working member reports nothing. */
const WORK_MS_MIN = 10_000;
/** The same for the waits that are noticed only at a heartbeat. It is longer than one heartbeat. */
const NOTICED_MS_MIN = 15_000;

const pauseReasons: Record<PausedPartition["reason"], WaitReason> = {
  user: "consumer-paused",
  "no-loop": "not-reading",
  starting: "rebalancing",
  "read-ahead": "awaiting-turn",
  closed: "not-reading",
  joining: "rebalancing",
  revoked: "rebalancing",
};

export interface Reader {
  readonly delivery: Pick<Delivery, "workIn">;
  states(): Iterable<PartitionState>;
  run(): RunUnderWay | undefined;
  activity(state: PartitionState): PartitionActivity;
  /** Returns the wait for which a library has paused the partition. */
  pausedFor(state: PartitionState): RunWait | undefined;
}

/**
 * Returns the function that makes the report of each heartbeat.
 * @param commitDelayMs for how long finished records are meant to stay uncommitted
 */
export function waitReporter(
  reader: Reader,
  committedOf: (state: PartitionState) => Offset | undefined,
  commitDelayMs: number,
): (nowMs: number) => Report {
  let starts = new Map<string, number>();
  let lastMs: number | undefined;
  let lastProcessed = 0;
  return (nowMs) => {
    const states = [...reader.states()];
    const held: NonNullable<Report["held"]>[number][] = [];
    const waits: NonNullable<Report["waits"]>[number][] = [];
    const state = (
      { partition, topicId }: PartitionState,
      { reason, sinceMs, offset = -1, attempts = 0 }: RunWait,
    ): number =>
      waits.push({
        topicId,
        partition,
        reason,
        // A run reads the clock after `nowMs`.
        forMs: Math.max(0, Math.round(nowMs - sinceMs)),
        offset,
        attempts,
      });

    // A handler and a run know when their waits began.
    let processed = 0;
    const others = states.filter((each) => {
      const { isPausedByUser: isPaused, partition, topicId } = each;
      const { offset = -1, sinceMs = nowMs } = reader.delivery.workIn(each) ?? {};
      const busyMs = Math.round(nowMs - sinceMs);
      const isLong = busyMs >= WORK_MS_MIN;
      const own = isPaused ? reader.pausedFor(each) : reader.run()?.waitIn(each);
      processed += each.processedPosition;
      if ((isPaused && !own) || isLong) {
        held.push({ topicId, partition, isPaused: isPaused && !own, busyMs, offset });
      }
      if (isLong) {
        state(each, { reason: "handling", sinceMs, offset });
      }
      if (own) {
        state(each, own);
      }
      return !isLong && !own;
    });

    // Any other wait began after the last heartbeat that did not see it.
    const isWorking = processed !== lastProcessed || others.length < states.length;
    const known = starts;
    starts = new Map();
    const notice = (each: PartitionState, reason: WaitReason, mark?: Offset, delayMs = 0): void => {
      const key = `${each.key} ${reason} ${mark}`;
      const sinceMs = known.get(key) ?? (lastMs ?? nowMs) + delayMs;
      starts.set(key, sinceMs);
      if (nowMs - sinceMs >= NOTICED_MS_MIN) {
        state(each, { reason, sinceMs });
      }
    };
    for (const each of others) {
      const reason = reasonOf(each, reader.activity(each));
      if (reason) {
        const isLeft = reason === "awaiting-turn" && !isWorking;
        notice(each, isLeft ? "not-reading" : reason, each.processedPosition);
      }
    }
    for (const each of states) {
      const committed = committedOf(each);
      if (each.processedPosition > (committed ?? each.processedPosition)) {
        notice(each, "uncommitted", committed, commitDelayMs);
      }
    }
    lastMs = nowMs;
    lastProcessed = processed;
    return { held, waits };
  };
}

/** Returns undefined if the member has finished all records that it knows of, and asks for more. */
function reasonOf(state: PartitionState, activity: PartitionActivity): WaitReason | undefined {
  if (activity.state === "fetching") {
    return state.processedPosition < state.fetchOffset ? "awaiting-turn" : undefined;
  }
  return activity.state === "paused" ? pauseReasons[activity.reason] : "blocked";
}
