// Answers name topics by id; people know them by name.

import type { TopicId } from "@millrace/protocol";
import type { AdminContext, Attempt } from "../calls/call.js";

/** Partitions of one topic. */
export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export type Names = ReadonlyMap<TopicId, string>;

export async function topicNames(
  { client }: AdminContext,
  of: readonly { readonly topicId: TopicId }[],
  attempt: Attempt,
): Promise<Names> {
  const topicIds = [...new Set(of.map(({ topicId }) => topicId))];
  if (topicIds.length === 0) {
    return new Map();
  }
  const answer = await client.request("any", "metadata", { topics: [], topicIds }, attempt);
  return new Map(
    answer.body.topics.flatMap(({ name, topicId }) =>
      name === null || topicId === null ? [] : [[topicId, name] as const],
    ),
  );
}

/** By name and number. Topics that are gone have no name, and are left out. */
export function named(
  lists: readonly { readonly topicId: TopicId; readonly partitions: readonly number[] }[],
  names: Names,
): TopicPartitions[] {
  return lists
    .flatMap(({ partitions, topicId }) => {
      const topic = names.get(topicId);
      return topic === undefined
        ? []
        : [{ topic, partitions: partitions.toSorted((one, other) => one - other) }];
    })
    .sort((one, other) => (one.topic < other.topic ? -1 : 1));
}
