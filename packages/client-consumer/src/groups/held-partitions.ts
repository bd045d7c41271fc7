// What a member tells its coordinator for the cluster's health. An offset that stands still does not
// show whether its partition is paused, waits for its turn, or has a handler that hangs.

import type { RequestOf } from "@millrace/protocol";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Delivery } from "../reading/delivery.js";

export type HeldPartitions = NonNullable<RequestOf<"consumerGroupHeartbeat">["held"]>;

/** Shorter work is left out, so that a working member reports nothing. */
const REPORTED_MS_MIN = 10_000;

interface Reader {
  readonly delivery: Pick<Delivery, "workIn">;
  states(): Iterable<PartitionState>;
}

export function heldPartitions(reader: Reader, nowMs: number): HeldPartitions {
  return [...reader.states()].flatMap((state) => {
    const { isPausedByUser: isPaused, partition, topicId } = state;
    const { offset = -1, sinceMs = nowMs } = reader.delivery.workIn(state) ?? {};
    const busyMs = Math.round(nowMs - sinceMs);
    return isPaused || busyMs >= REPORTED_MS_MIN
      ? [{ topicId, partition, isPaused, busyMs, offset }]
      : [];
  });
}
