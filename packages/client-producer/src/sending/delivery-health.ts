// Whether records get to where they belong; if not, since when and why. Keeps the last error of
// each partition until a batch of it is acknowledged. Pure: time comes in as an argument.

import { type ErrorName, isMillraceError, reasonOf } from "@millrace/protocol";

/** The producer's health. */
export interface ProducerHealth {
  /**
   * For how many milliseconds the records that have waited longest could not be delivered; 0: all
   * is well.
   */
  readonly stalledMs: number;
  /** Where attempts fail. They are repeated until `deliveryTimeoutMs` is over. */
  readonly partitions: readonly StalledDelivery[];
  /** For people: how to send faster. It is present while hundreds of records are awaited one by one. */
  readonly advice?: string;
}

/** Records of one partition that wait, and why the last try to send them failed. */
export interface StalledDelivery {
  readonly topic: string;
  /** null: it concerns the whole topic. */
  readonly partition: number | null;
  readonly code: ErrorName;
  /** For people: the error's text without its code. */
  readonly reason: string;
  readonly stalledMs: number;
}

interface FetchProblem {
  readonly topic: string;
  readonly partition: number | null;
  readonly error: unknown;
  readonly sinceMs: number;
}

const keyOf = (topic: string, partition: number | null): string => `${partition ?? ""} ${topic}`;

export class DeliveryHealth {
  readonly #troubles = new Map<string, FetchProblem>();

  /** Returns the time since the first failure in a row. */
  failed(
    topic: string,
    partition: number | null,
    failure: { error: unknown; nowMs: number },
  ): number {
    const key = keyOf(topic, partition);
    const sinceMs = this.#troubles.get(key)?.sinceMs ?? failure.nowMs;
    this.#troubles.set(key, { topic, partition, error: failure.error, sinceMs });
    return failure.nowMs - sinceMs;
  }

  /** A batch of the partition is stored. Costs nothing while all is well. */
  delivered(topic: string, partition: number): void {
    if (this.#troubles.size > 0) {
      this.#troubles.delete(keyOf(topic, partition));
      this.#troubles.delete(keyOf(topic, null));
    }
  }

  /** Ends a failure that will not be retried, or that is over without a delivery. */
  forget(topic: string, partition: number | null): void {
    this.#troubles.delete(keyOf(topic, partition));
  }

  /** @param waiting the topics that still have unsettled records; other topics are not stalled */
  read(waiting: ReadonlySet<string>, nowMs: number): ProducerHealth {
    for (const [key, { topic }] of this.#troubles) {
      if (!waiting.has(topic)) {
        this.#troubles.delete(key);
      }
    }
    const partitions = [...this.#troubles.values()].map(
      ({ error, partition, sinceMs, topic }): StalledDelivery => ({
        topic,
        partition,
        code: isMillraceError(error) ? error.code : "UNKNOWN_SERVER_ERROR",
        reason: reasonOf(error),
        stalledMs: Math.max(1, Math.round(nowMs - sinceMs)),
      }),
    );
    return { stalledMs: Math.max(0, ...partitions.map(({ stalledMs }) => stalledMs)), partitions };
  }
}
