// Lets a group's member commit its offsets in transactions that it runs itself.

import type { TopicPartition } from "@millrace/protocol";
import { Consumer } from "../consumer.js";
import { noGroup } from "../groups/committer.js";
import type { OwnedPartition } from "../groups/member.js";

/** One assignment of a partition. The coordinator refuses its commits once the partition moves. */
export interface Claim extends OwnedPartition {
  readonly memberId: string;
}

/** @throws MillraceError `INVALID_ARGUMENT` for a partition that the consumer does not own */
export function claimOf(consumer: Consumer, { topic, partition }: TopicPartition): Claim {
  const group = Consumer.coreOf(consumer).group ?? noGroup();
  return { ...group.owned(topic, partition), memberId: group.memberId };
}
