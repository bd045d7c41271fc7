// The user's pauses. They belong to the consumer, so they outlast any change of its partitions.

import type { TopicPartition } from "@millrace/protocol";

const keyOf = ({ partition, topic }: TopicPartition): string => `${partition}/${topic}`;

export class Pauses {
  #areAllPaused = false;
  /** Partitions that differ from `#areAllPaused`. */
  readonly #exceptions = new Set<string>();

  has(partition: TopicPartition): boolean {
    return this.#areAllPaused !== this.#exceptions.has(keyOf(partition));
  }

  /** Without `partitions` the setting holds for all partitions, present and future. */
  set(isPaused: boolean, partitions: readonly TopicPartition[] | undefined): void {
    if (partitions === undefined) {
      this.#areAllPaused = isPaused;
      this.#exceptions.clear();
      return;
    }
    for (const partition of partitions) {
      if (isPaused === this.#areAllPaused) {
        this.#exceptions.delete(keyOf(partition));
      } else {
        this.#exceptions.add(keyOf(partition));
      }
    }
  }
}
