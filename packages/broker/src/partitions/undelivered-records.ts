// Counts the acknowledged records that a rule has kept from their readers, since this broker's start.

import type { TopicId } from "@millrace/protocol";
import type { UndeliveredReason } from "@millrace/protocol/internal";

export type UndeliveredCounts = ReadonlyMap<UndeliveredReason, number>;

const none: UndeliveredCounts = new Map();

export class UndeliveredRecords {
  readonly #byTopic = new Map<TopicId, Map<UndeliveredReason, number>>();

  add(topicId: TopicId, reason: UndeliveredReason, count = 1): void {
    if (count > 0) {
      const counts = this.#byTopic.get(topicId) ?? new Map<UndeliveredReason, number>();
      this.#byTopic.set(topicId, counts.set(reason, (counts.get(reason) ?? 0) + count));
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
