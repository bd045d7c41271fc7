// Counts the acknowledged records that a rule has kept from their readers, since this broker's start.

import type { Offset, TopicId, UndeliveredReason } from "@millrace/protocol";

export type UndeliveredCounts = ReadonlyMap<UndeliveredReason, number>;

interface DeletingPartition {
  readonly topicId: TopicId;
  readonly isLeading: boolean;
  readonly logStartOffset: Offset;
}

const none: UndeliveredCounts = new Map();

export class UndeliveredRecords {
  readonly #byTopic = new Map<TopicId, Map<UndeliveredReason, number>>();
  readonly #countedStarts = new WeakMap<DeletingPartition, Offset>();

  add(topicId: TopicId, reason: UndeliveredReason, count = 1): void {
    if (count > 0) {
      const counts = this.#byTopic.get(topicId) ?? new Map<UndeliveredReason, number>();
      this.#byTopic.set(topicId, counts.set(reason, (counts.get(reason) ?? 0) + count));
    }
  }

  /** Runs `deletion`, and counts the offsets that it removes from the start of the led partitions. */
  async countDeleted(
    partitions: Iterable<DeletingPartition>,
    reason: "retention" | "trimmed",
    deletion: () => Promise<unknown>,
  ): Promise<void> {
    const led = [...partitions].filter(({ isLeading }) => isLeading);
    const starts = new Map(led.map((partition) => [partition, partition.logStartOffset]));
    try {
      await deletion();
    } finally {
      for (const [partition, start] of starts) {
        // A trim beside a pass of retention has counted its own records.
        const from = Math.max(start, this.#countedStarts.get(partition) ?? 0);
        this.#countedStarts.set(partition, partition.logStartOffset);
        this.add(partition.topicId, reason, partition.logStartOffset - from);
      }
    }
  }

  of(topicId: TopicId): UndeliveredCounts {
    return this.#byTopic.get(topicId) ?? none;
  }

  /** Forgets a deleted topic. */
  delete(topicId: TopicId): void {
    this.#byTopic.delete(topicId);
  }
}
