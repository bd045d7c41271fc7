// Keeps the time since which a group has stood at an offset. A consumer that retries a record commits
// the same offset again and again, and compaction leaves only the last of those commits.

import type { StateRecord } from "../state/apply.js";
import type { GroupState } from "../state/group-state.js";

/**
 * Returns the record with the time of its offset's first commit, if it repeats that offset. A record with a
 * stamp always has that time, because the stamp lies behind it.
 */
export function withFirstCommit(
  { groups }: GroupState,
  record: StateRecord,
  nowMs: number,
): StateRecord {
  if (record.kind !== "offset" || record.body === null) {
    return record;
  }
  const { body, groupId, partition, topicId } = record;
  const before = groups.get(groupId)?.offsets.get(topicId)?.get(partition);
  const isRepeated = before?.offset === body.offset;
  if (!isRepeated && body.positionEpoch === undefined) {
    return record;
  }
  const firstCommittedAtMs = isRepeated ? before.reachedAtMs : Math.floor(nowMs);
  return { ...record, body: { ...body, firstCommittedAtMs } };
}
