// Entries that wait for the next round, by topic. Those of a read-only topic stay, because another
// cluster or a restore decides about them.

import type { MetadataImage } from "@millrace/controller";
import { readOnlyReason } from "@millrace/controller";
import type { Offset, TopicId } from "@millrace/protocol";

export const isReadOnly = (image: MetadataImage, topicId: TopicId): boolean =>
  image.topicsById.has(topicId) && readOnlyReason(image, topicId) !== undefined;

export class Backlog {
  readonly #byTopic = new Map<TopicId, Set<Offset>>();

  get topicCount(): number {
    return this.#byTopic.size;
  }

  add(topicId: TopicId, offset: Offset): void {
    this.#byTopic.set(topicId, (this.#byTopic.get(topicId) ?? new Set<Offset>()).add(offset));
  }

  delete(topicId: TopicId, offset: Offset): void {
    const offsets = this.#byTopic.get(topicId);
    if (offsets?.delete(offset) === true && offsets.size === 0) {
      this.#byTopic.delete(topicId);
    }
  }

  /** Lets the topic's entries follow those of all other topics. */
  moveBack(topicId: TopicId): void {
    const offsets = this.#byTopic.get(topicId);
    if (offsets !== undefined && this.#byTopic.delete(topicId)) {
      this.#byTopic.set(topicId, offsets);
    }
  }

  firstOf(topicId: TopicId): Offset | undefined {
    return this.#byTopic.get(topicId)?.values().next().value;
  }

  /** Returns the oldest entries of each topic that is not read-only. They stay in the backlog. */
  peek(image: MetadataImage, countPerTopic = Number.POSITIVE_INFINITY): Offset[] {
    const found: Offset[] = [];
    for (const [topicId, offsets] of this.#byTopic) {
      const end = found.length + countPerTopic;
      for (const offset of isReadOnly(image, topicId) ? [] : offsets) {
        if (found.push(offset) === end) {
          break;
        }
      }
    }
    return found;
  }
}
