// Whether the consumer can be read: not yet, now, or no more, and why. Calls of `ready()` wait
// here.

import { MillraceError, type TopicPartition } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { type PartitionActivity, paused, stalled } from "./partitions/consumer-health.js";

export interface ReadinessOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  /** Every partition has a position. */
  isReady(): boolean;
}

interface Waiter {
  /** A weaker condition that is enough for this waiter. */
  readonly isEnough: (() => boolean) | undefined;
  resolve(): void;
  reject(error: MillraceError): void;
}

export class Readiness {
  readonly #options: ReadinessOptions;
  readonly #waiters: Waiter[] = [];
  #failure: { readonly error: MillraceError; readonly atMs: number } | undefined;
  #isClosed = false;

  constructor(options: ReadinessOptions) {
    this.#options = options;
  }

  /** @throws MillraceError what the consumer failed with; `CLOSED` */
  wait(isEnough?: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ isEnough, resolve, reject });
      this.settle();
    });
  }

  /** Something changed that waiters may wait for. */
  settle(): void {
    const error = this.#isClosed
      ? new MillraceError("CLOSED", "the consumer is closed")
      : this.#failure?.error;
    const isReady = error === undefined && this.#options.isReady();
    for (const waiter of this.#waiters.splice(0)) {
      if (error !== undefined) {
        waiter.reject(error);
      } else if (isReady || waiter.isEnough?.() === true) {
        waiter.resolve();
      } else {
        this.#waiters.push(waiter);
      }
    }
  }

  /** The first error counts. */
  fail(error: MillraceError): void {
    this.#failure ??= { error, atMs: this.#options.clock.monotonicMs() };
    this.settle();
  }

  /**
   * The user went elsewhere in a partition. Returns whether that ends the failure: it was about the
   * old place.
   */
  recover({ topic, partition }: TopicPartition): boolean {
    const details = this.#failure?.error.details;
    if (details?.["topic"] !== topic || details["partition"] !== partition) {
      return false;
    }
    this.#failure = undefined;
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.settle();
  }

  /** The activity of every partition once the consumer has ended; undefined before. */
  get end(): PartitionActivity | undefined {
    if (this.#isClosed) {
      return paused("closed");
    }
    const failure = this.#failure;
    const nowMs = this.#options.clock.monotonicMs();
    return failure && stalled({ error: failure.error, forMs: nowMs - failure.atMs });
  }
}
