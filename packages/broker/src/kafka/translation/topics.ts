// Kafka's requests name topics; the native ones have ids. Translated here, both ways.

import type { TopicImage } from "@millrace/controller";
import { visibleTopic } from "@millrace/controller";
import { errorCode, type Sliced, type TopicId } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { Caller } from "../../requests/caller.js";
import { convertEach, mapSliced, runSliced } from "../../requests/slices.js";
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
  { caller, topics }: { readonly caller: Caller; readonly topics: readonly Named<P>[] },
  way: {
    readonly ask: (topicId: TopicId, partition: P) => Request;
    readonly request: (entries: readonly Request[]) => Promise<readonly Answer[]>;
    readonly answer: (answer: Answer) => Response;
    readonly unknown: (partition: P) => Response;
  },
): Promise<{ name: string; partitions: Response[] }[]> {
  const steps = caller.steps();
  const requests: Request[] = [];
  const keys = await runSliced(
    convertPartitions(topics, (partition, topic) => {
      const topicId = topicOf(broker, topic)?.topicId;
      const entry = topicId === undefined ? undefined : way.ask(topicId, partition);
      if (entry !== undefined) {
        requests.push(entry);
      }
      return { partition, key: entry && partitionKey(entry) };
    }),
    steps,
  );
  const answers = new Map<string | undefined, Answer>();
  const answered = requests.length === 0 ? [] : await way.request(requests);
  await mapSliced(answered, caller, (answer) => answers.set(partitionKey(answer), answer));
  const respond = ({ key, partition }: { key: string | undefined; partition: P }): Response => {
    const answer = answers.get(key);
    return answer === undefined ? way.unknown(partition) : way.answer(answer);
  };
  return await runSliced(convertPartitions(keys, respond), steps);
}

function* convertPartitions<P, Result>(
  topics: readonly Named<P>[],
  convert: (partition: P, topic: string) => Result,
): Sliced<{ name: string; partitions: Result[] }[]> {
  const converted = [];
  for (const { name, partitions } of topics) {
    converted.push({ name, partitions: yield* convertEach(partitions, (it) => convert(it, name)) });
    yield;
  }
  return converted;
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
