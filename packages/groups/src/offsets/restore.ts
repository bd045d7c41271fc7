// The offsets of a topic that is being restored or copied once. No member can own its partitions
// yet, so a group takes them while it has members.

import type { CommandOf, GroupDecision } from "../command.js";
import { replacePages } from "../queues/queue-pages.js";
import { queueStart } from "../queues/queue-state.js";
import { groupRecord, type StateRecord } from "../state/apply.js";
import { dated } from "../state/dated-offset.js";
import { type GroupState, memberCountOf } from "../state/group-state.js";

/** Keeps an offset that the group has, so that a late repetition takes no progress back. */
export function restoreOffsets(
  state: GroupState,
  {
    groupId,
    isCopy = false,
    offsets,
    replaces = false,
    share,
    topicId,
  }: CommandOf<"restoreOffsets">,
): GroupDecision<"restoreOffsets"> {
  const group = state.groups.get(groupId);
  const isSameKind = group === undefined || (group.share === undefined) === (share === undefined);
  const isQueue = (group === undefined ? share : group.share) !== undefined;
  const isLive =
    group !== undefined &&
    (memberCountOf(group) > 0 || [...group.offsets.keys()].some((other) => other !== topicId));
  const records = offsets
    .filter(({ partition }) => replaces || group?.offsets.get(topicId)?.has(partition) !== true)
    .flatMap(({ metadata, offset, pages, partition, positionEpoch, progress }): StateRecord[] => {
      // A queue's metadata is the claim of a leader, and the new topic has other leader epochs.
      const position = {
        offset,
        leaderEpoch: -1,
        metadata: isSameKind ? metadata : null,
        progress: null,
      };
      const start = isQueue ? queueStart(offset, positionEpoch) : dated(position, positionEpoch);
      // The flag lies behind the stamp in the record, so a queue's position needs one too.
      const dormancy = isCopy && isLive && { positionEpoch, isDormant: true };
      const body = { ...start, progress: isSameKind ? progress : null, ...dormancy };
      const place = { groupId, topicId, partition };
      const changed = replacePages(state, place, isSameKind ? pages : undefined);
      return [...changed, { kind: "offset", ...place, body }];
    });
  const created = group === undefined ? [groupRecord(groupId, 0, share)] : [];
  return { answer: undefined, records: [...created, ...records], isDivisible: true };
}
