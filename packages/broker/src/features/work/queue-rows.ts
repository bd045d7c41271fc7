// The unfinished jobs of a queue in each partition, as their leaders count them.

import type { PartitionWork } from "@millrace/protocol";
import { partitionKey } from "../../util/partition-map.js";
import { lagRow } from "./partition-waits.js";
import type { SurveyedGroup } from "./places.js";
import type { WorkBroker } from "./services.js";

/** A partition whose leader does not answer is offline. It never rejects. */
export async function queueRowsOf(
  { describeQueue, runtime }: WorkBroker,
  { facts: { description }, places }: SurveyedGroup,
): Promise<PartitionWork[]> {
  const all = (await describeQueue?.(description.groupId).catch(() => undefined)) ?? [];
  const byName = new Map(all.map((figures) => [partitionKey(figures), figures]));
  const nowMs = runtime.clock.nowMs();
  const since = (timeMs: number): number => Math.max(0, Math.round(nowMs - timeMs));
  const rows = places.map((place): PartitionWork => {
    // A queue stores its leader's claim in place of metadata, and has finished jobs behind its offset.
    const row = { ...lagRow(place), metadata: null, lagMs: null, deleted: undefined };
    const figures = byName.get(partitionKey(place));
    if (figures?.errorCode !== 0) {
      return { ...row, isOffline: true };
    }
    const { activity = null, delayed, isFull, running, startOffset, waiting } = figures;
    const oldestTimestamp = figures.oldestTimestamp < 0 ? null : figures.oldestTimestamp;
    const lagMs = oldestTimestamp === null ? null : since(oldestTimestamp);
    const counts = { waiting, unreadWaiting: figures.unreadWaiting ?? 0, running, delayed };
    return {
      ...row,
      lag: waiting + running + delayed,
      lagMs,
      // A queue makes progress behind a slow job, so any commit counts.
      waitedMs: lagMs && Math.min(lagMs, since(place.commit?.committedAtMs ?? nowMs)),
      queue: { startOffset, ...counts, oldestTimestamp, isFull, activity },
      waits: (figures.waits ?? []).map((wait) => ({ ...wait, offset: null, attempts: null })),
    };
  });
  // A queue whose jobs all fail at their only attempt has no lag, but it has workers.
  const isIdle = description.members.length === 0 && rows.every(({ lag }) => lag === 0);
  return isIdle ? rows.map((row) => ({ ...row, waits: [] })) : rows;
}
