// Kafka's requests name topics; the native ones have ids. Translated here, both ways.

import type { TopicImage } from "@millrace/controller";
import { visibleTopic } from "@millrace/controller";
import { errorCode, type TopicId } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { type PartitionName, partitionKey } from "../../util/partition-map.js";

type Services = Needs<"controller" | "partitions">;

export const UNKNOWN_TOPIC = errorCode("UNKNOWN_TOPIC_OR_PARTITION");

export const topicOf = (broker: Services, name: string): TopicImage | undefined =>
  visibleTopic(broker.controller.image, name);

/**
 * A topic is known a moment before the broker that leads its partition has the log. Resolves when
 * it is there, or will not be; undefined: there is nothing to wait for. Clients that are refused
 * instead may send again what others have taken already.
 */
export function logReady(
  { partitions }: Services,
  { partition, topicId }: PartitionName,
): Promise<unknown> | undefined {
  const lookup = partitions.find(topicId, partition);
  return !lookup.ok && lookup.error === "LEADER_NOT_AVAILABLE"
    ? partitions.whenReady(topicId)
    : undefined;
}

interface Named<P> {
  readonly name: string;
  readonly partitions: readonly P[];
}

/**
 * Sends all partitions whose topic exists through a native request, and sorts its responses back
 * into the order and shape of the question. `unknown` answers for the rest.
 */
export async function translated<
  P,
  Request extends PartitionName,
  Answer extends PartitionName,
  Response,
>(
  broker: Services,
  topics: readonly Named<P>[],
  way: {
    readonly ask: (topicId: TopicId, partition: P) => Request;
    readonly request: (entries: readonly Request[]) => Promise<readonly Answer[]>;
    readonly answer: (answer: Answer) => Response;
    readonly unknown: (partition: P) => Response;
  },
): Promise<{ name: string; partitions: Response[] }[]> {
  const asked = topics.map(({ name, partitions }) => {
    const topicId = topicOf(broker, name)?.topicId as TopicId | undefined;
    const entries = partitions.map((partition) => ({
      partition,
      entry: topicId === undefined ? undefined : way.ask(topicId, partition),
    }));
    return { name, entries };
  });
  const requests = asked.flatMap(({ entries }) => entries.flatMap(({ entry }) => entry ?? []));
  const answers = new Map<string, Answer>();
  for (const answer of requests.length === 0 ? [] : await way.request(requests)) {
    answers.set(partitionKey(answer), answer);
  }
  return asked.map(({ name, entries }) => ({
    name,
    partitions: entries.map(({ partition, entry }) => {
      const answer = entry === undefined ? undefined : answers.get(partitionKey(entry));
      return answer === undefined ? way.unknown(partition) : way.answer(answer);
    }),
  }));
}

/** Returns the response that gives every partition of a request the same fields. */
export const forAllPartitions = <Fields>(
  topics: readonly Named<{ readonly partitionIndex: number }>[],
  fields: Fields,
): { name: string; partitions: (Fields & { partitionIndex: number })[] }[] =>
  topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...fields })),
  }));
