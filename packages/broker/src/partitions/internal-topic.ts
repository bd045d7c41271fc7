// Topics that only brokers write to.

import type { ClusterMetadata, TopicImage } from "@millrace/controller";
import { replayBoundsOf } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { NodeRequests } from "../nodes/node-requests.js";
import type { PartitionSet } from "./partition-set.js";

/** The parts of a broker that an internal topic needs. */
export interface InternalTopicServices {
  readonly runtime: ServerRuntime;
  readonly controller: ClusterMetadata;
  readonly partitions: PartitionSet;
  readonly nodes: NodeRequests;
}

export interface InternalTopic {
  readonly name: string;
  readonly partitions: number;
  /** Its own, whatever applies to the topics of users. */
  readonly config: Readonly<Record<string, string>>;
}

/**
 * Creates it with as many replicas as new topics get, unless it is there. Resolves when this node's
 * logs of it are ready.
 * @throws MillraceError why it cannot be created
 */
export async function createInternalTopic(
  topic: InternalTopic,
  { controller, partitions }: InternalTopicServices,
): Promise<TopicImage> {
  const config = { ...replayBoundsOf(topic.name), ...topic.config };
  const [created] = await controller.submit("createTopics", {
    topics: [{ ...topic, config, isInternal: true, replicationFactor: -1 }],
    validateOnly: false,
  });
  if (created !== undefined && !["NONE", "TOPIC_ALREADY_EXISTS"].includes(created.error)) {
    throw new MillraceError(created.error, created.message ?? undefined);
  }
  const image = controller.image.topicsByName.get(topic.name);
  if (image === undefined) {
    throw new MillraceError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `${topic.name} was deleted right after its creation`,
    );
  }
  const problem = await partitions.whenReady(image.topicId);
  if (problem !== undefined) {
    throw new MillraceError(problem.error, problem.message);
  }
  return image;
}

/**
 * The error for a user's topic that has the name of an internal one, which the first release
 * allowed.
 */
export const takenByUser = (name: string): MillraceError =>
  new MillraceError(
    "INVALID_TOPIC_EXCEPTION",
    `the broker needs the topic name ${name}, and a user's topic has it: copy its records to another topic, then delete it (millrace topics delete ${name})`,
  );
