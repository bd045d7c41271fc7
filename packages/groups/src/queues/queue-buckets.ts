// The stored token buckets of queues with a slow rate limit.

import type { CommandOf, GroupDecision } from "../command.js";
import type { GroupState } from "../state/group-state.js";

export function queueBucket(
  { buckets }: GroupState,
  { emptyAtMs, groupId }: CommandOf<"queueBucket">,
): GroupDecision<"queueBucket"> {
  const answer = buckets.get(groupId)?.emptyAtMs ?? null;
  if (emptyAtMs === undefined || emptyAtMs === answer) {
    return { answer };
  }
  const body = emptyAtMs === null ? null : { emptyAtMs };
  return { answer, records: [{ kind: "bucket", groupId, body }] };
}
