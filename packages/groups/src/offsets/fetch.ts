// Committed offsets, read.

import { errorCode } from "@millrace/protocol";
import { withoutFailurePages } from "@millrace/protocol/internal";
import type { CommandOf, GroupDecision } from "../command.js";
import { pagesOf } from "../queues/queue-pages.js";
import type { Group, GroupState } from "../state/group-state.js";
import { pendingIn } from "./pending.js";

type Answered = { readonly topicId: string; readonly partition: number };

/** A literal instead of spreads, which cost ten times as much in a list of 100,000 partitions. */
const withoutOffset = (topicId: string, partition: number) => ({
  topicId,
  partition,
  offset: -1,
  leaderEpoch: -1,
  metadata: null,
  progress: null,
  committedAtMs: -1,
  errorCode: 0,
  errorMessage: null,
});

const UNSTABLE = {
  errorCode: errorCode("UNSTABLE_OFFSET_COMMIT"),
  errorMessage: "a transaction that commits it is still open",
};

export function fetchOffsets(
  state: GroupState,
  { request }: CommandOf<"fetch">,
): GroupDecision<"fetch"> {
  const group = state.groups.get(request.groupId);
  const isPending = pendingIn(state, request.groupId);
  const partitions = request.partitions ?? [...committedPartitions(group)];
  return {
    answer: {
      partitions: partitions.map(({ topicId, partition }) => {
        if (request.withProgress && isPending({ topicId, partition })) {
          return { ...withoutOffset(topicId, partition), ...UNSTABLE };
        }
        const committed = group?.offsets.get(topicId)?.get(partition);
        if (committed === undefined) {
          return withoutOffset(topicId, partition);
        }
        const progress = request.withProgress ? committed.progress : null;
        const place = { topicId, partition };
        const pages = progress && pagesOf(state, { groupId: request.groupId, ...place });
        const whole = { ...committed, progress, ...(pages && { pages }) };
        const stored = request.knowsFailures ? whole : withoutFailurePages(whole);
        return { ...place, ...stored, errorCode: 0, errorMessage: null };
      }),
      ...(request.withProgress && group?.share && { queueDefaults: group.share }),
    },
  };
}

function* committedPartitions(group: Group | undefined): Generator<Answered, void, void> {
  for (const [topicId, offsets] of group?.offsets ?? []) {
    for (const partition of offsets.keys()) {
      yield { topicId, partition };
    }
  }
}
