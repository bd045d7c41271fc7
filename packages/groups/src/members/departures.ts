// Notices a partition whose owners keep ending before they commit. A process that crashes cannot state
// that itself, and its successor looks like a sound member that has not reached the partition yet.

import type { RequestOf, TimestampMs } from "@millrace/protocol";
import { STUCK_AFTER_MS, type WaitReason } from "@millrace/protocol";
import { common, PartitionMap } from "../partitions.js";
import type { Group } from "../state/group-state.js";
import { KEPT_MS } from "../state/kept-departures.js";

type MemberWait = NonNullable<RequestOf<"consumerGroupHeartbeat">["waits"]>[number];

/** A series is over once the present owner has clearly outlived the earlier ones. */
function isSeries(times: readonly TimestampMs[], nowMs: TimestampMs): boolean {
  const [firstMs = nowMs, lastMs = nowMs] = [times[0], times.at(-1)];
  if (times.length < 2 || nowMs - firstMs < STUCK_AFTER_MS) {
    return false;
  }
  const lifeMs = (lastMs - firstMs) / (times.length - 1);
  return nowMs - lastMs < Math.max(STUCK_AFTER_MS, 2 * lifeMs);
}

/** Returns a wait for each of the member's partitions that earlier owners have left at its present offset. */
export function restartWaits(group: Group, memberId: string, nowMs: TimestampMs): MemberWait[] {
  const allTimes = group.departures.map(({ atMs }) => atMs);
  // This spares the search in a group whose members stay.
  if (allTimes.length < 2 || nowMs - Math.max(...allTimes) >= 2 * KEPT_MS) {
    return [];
  }
  const owned = group.holdings.get(memberId)?.partitions ?? [];
  const departures = group.departures.map(({ atMs, partitions }) => {
    const times = new PartitionMap<TimestampMs>();
    for (const list of common(owned, partitions)) {
      times.setAll(list, atMs);
    }
    return times;
  });
  const reason: WaitReason = "restarting";
  return owned.flatMap(({ partitions, topicId }) =>
    partitions.flatMap((partition) => {
      const reachedAtMs = group.offsets.get(topicId)?.get(partition)?.reachedAtMs ?? nowMs;
      const times = departures
        .flatMap((departure) => departure.get(topicId, partition) ?? [])
        .filter((atMs) => atMs >= reachedAtMs);
      const forMs = Math.max(0, Math.round(nowMs - reachedAtMs));
      return isSeries(times, nowMs)
        ? { topicId, partition, reason, forMs, offset: -1, attempts: 0 }
        : [];
    }),
  );
}
