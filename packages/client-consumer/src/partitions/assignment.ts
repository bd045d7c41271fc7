// Selects the partitions to read and their start: from the options `topics` or `partitions`, or
// from a consumer group (groups/group.ts).

import type { TopicMetadata } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { ConsumerConfig } from "../consumer-config.js";
import type { HoldReason } from "./partition-state.js";
import type { StartPosition } from "./start-lookup.js";

export interface Assignment {
  readonly partition: number;
  /** For a partition that the consumer does not read yet. */
  readonly start: StartPosition;
  /** Nothing of such a partition is handed out while this holds it back. */
  readonly heldBy?: HoldReason | undefined;
}

export interface PartitionSource {
  /** The topics with partitions to read. */
  readonly topics: readonly string[];
  /** It is known which partitions are to be read. */
  readonly isKnown: boolean;
  /** Whether the consumer goes on when a topic is deleted. */
  readonly outlivesTopics: boolean;
  /**
   * `isFirstLook`: the topic was not looked at before.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`
   */
  assign(topic: TopicMetadata, isFirstLook: boolean): readonly Assignment[];
}

/** The partitions that the options `topics` and `partitions` select. */
export class ChosenPartitions implements PartitionSource {
  readonly topics: readonly string[];
  readonly isKnown = true;
  readonly outlivesTopics = false;
  /** The start if the option `from` is absent. */
  defaultStart: StartPosition = "latest";
  readonly #config: ConsumerConfig;

  constructor(config: ConsumerConfig) {
    this.#config = config;
    this.topics =
      config.topics.length > 0
        ? config.topics
        : [...new Set(config.partitions.map(({ topic }) => topic))];
  }

  /** Partitions that are added later begin at their first record. */
  assign(topic: TopicMetadata, isFirstLook: boolean): readonly Assignment[] {
    const { from = this.defaultStart, partitions } = this.#config;
    if (partitions.length === 0) {
      const start = isFirstLook ? from : "earliest";
      return topic.partitions.map(({ partition }) => ({ partition, start }));
    }
    const own = partitions.filter((entry) => entry.topic === topic.name);
    const missing = own.find(({ partition }) => partition >= topic.partitions.length);
    if (missing !== undefined) {
      const { partition } = missing;
      throw new MillraceError(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `${topic.name} has partitions 0 to ${topic.partitions.length - 1}, not ${partition}`,
        { details: { topic: topic.name, partition } },
      );
    }
    return own.map(({ partition, offset, topicId, leaderEpoch, stamp }) => ({
      partition,
      start: offset === undefined ? from : { offset, topicId, leaderEpoch, stamp },
    }));
  }
}
