// Keeps the time since which a group has stood at an offset. A consumer that retries a record commits
// the same offset again and again, and compaction leaves only the last of those commits.

import type { StateRecord } from "../state/apply.js";
import type { GroupState } from "../state/group-state.js";

/** Returns the record with the time of its offset's first commit, if it repeats that offset. */
export function withFirstCommit({ groups }: GroupState, record: StateRecord): StateRecord {
  if (record.kind !== "offset" || record.body === null) {
    return record;
  }
  const { body, groupId, partition, topicId } = record;
  const before = groups.get(groupId)?.offsets.get(topicId)?.get(partition);
  if (before?.offset !== body.offset) {
    return record;
  }
  const { leaderEpoch, metadata, offset, progress } = body;
  const firstCommittedAtMs = before.reachedAtMs;
  return { ...record, body: { offset, leaderEpoch, metadata, progress, firstCommittedAtMs } };
}
