// Topics in full. Only a partition's leader knows its offsets and sizes, so all leaders are asked.

import type { NodeId, ResponseOf } from "@millrace/protocol";
import { type AdminContext, type Attempt, type CallOptions, call } from "../calls/call.js";
import { type Outcome, outcomeOf, unanswered } from "../calls/item-outcomes.js";
import type { TopicDescription } from "./topics.js";

type Topic = ResponseOf<"describeTopics">["topics"][number];

/** `names` null: all topics. */
export function describeTopics(
  context: AdminContext,
  names: readonly string[] | null,
  options: CallOptions,
): Promise<ReadonlyMap<string, Outcome<TopicDescription>>> {
  return call(context, options, async (attempt) => {
    const { body } = await context.client.request(
      "any",
      "describeTopics",
      { topics: names },
      attempt,
    );
    const figures = await leadersFigures(context, body.topics, attempt);
    const outcomes = new Map<string, Outcome<TopicDescription>>();
    for (const topic of body.topics) {
      outcomes.set(topic.name, describedTopic(topic, figures));
    }
    for (const name of names ?? []) {
      if (!outcomes.has(name)) {
        outcomes.set(name, unanswered(`topic ${name}`));
      }
    }
    return outcomes;
  });
}

type Partition = Topic["partitions"][number];
type Figures = ReadonlyMap<string, Partition>;

const keyOf = (topic: Topic, { partition }: Partition): string => `${topic.topicId}-${partition}`;

/**
 * Those that the first response lacks, because other nodes lead. Where a leader does not answer,
 * the partition is `unreachable`.
 */
async function leadersFigures(
  context: AdminContext,
  topics: readonly Topic[],
  attempt: Attempt,
): Promise<Figures> {
  const missing = new Map<NodeId, Set<string>>();
  for (const { name, partitions } of topics) {
    for (const { leaderId, logEndOffset, state } of partitions) {
      if (leaderId >= 0 && logEndOffset < 0 && state === "online") {
        missing.set(leaderId, (missing.get(leaderId) ?? new Set()).add(name));
      }
    }
  }
  const figures = new Map<string, Partition>();
  await Promise.all(
    Array.from(missing, async ([nodeId, names]) => {
      const request = { topics: [...names] };
      const answer = await context.client
        .request({ nodeId }, "describeTopics", request, attempt)
        .catch(() => undefined);
      for (const topic of answer?.body.topics ?? topics) {
        for (const partition of topic.partitions.filter(({ leaderId }) => leaderId === nodeId)) {
          if (answer === undefined) {
            figures.set(keyOf(topic, partition), { ...partition, state: "unreachable" });
          } else if (partition.logEndOffset >= 0) {
            figures.set(keyOf(topic, partition), partition);
          }
        }
      }
    }),
  );
  return figures;
}

function describedTopic(topic: Topic, figures: Figures): Outcome<TopicDescription> {
  const { config, isInternal, name, partitions, replicationFactor, topicId } = topic;
  if (topic.errorCode === 0 && topicId === null) {
    return unanswered(`the id of topic ${name}`);
  }
  return outcomeOf(topic, { topic: name }, () => ({
    name,
    topicId: topicId ?? "",
    isInternal,
    replicationFactor,
    config,
    partitions: partitions.map((partition) => figures.get(keyOf(topic, partition)) ?? partition),
    ...(topic.role && { role: topic.role }),
    ...(topic.backup && { backup: topic.backup }),
    ...(topic.readOnlyReason !== undefined && { readOnlyReason: topic.readOnlyReason }),
  }));
}
