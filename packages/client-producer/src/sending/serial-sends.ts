// Notices a program that awaits each record before it sends the next. Pure.

import type { ProducerBatch } from "../batches/producer-batch.js";

/** A record that is sent this soon after an acknowledgement has probably waited for it. */
const GAP_MS = 2;
const STREAK_MIN = 500;
/** The advice ends this long after the last of such records. */
const VALID_MS = 10_000;

const ADVICE =
  "Each record waits for the acknowledgement of the one before. Pass a list to send(), or await many sends together, so that they share a request and a sync.";

export class SerialSends {
  #streak = 0;
  #acknowledgedMs = Number.NEGATIVE_INFINITY;

  acknowledged(
    { createdMs, recordCount }: Pick<ProducerBatch, "createdMs" | "recordCount">,
    nowMs: number,
  ): void {
    const gapMs = createdMs - this.#acknowledgedMs;
    const hasWaited = recordCount === 1 && gapMs >= 0 && gapMs <= GAP_MS;
    // One pause, such as a garbage collection, does not end the streak.
    this.#streak = hasWaited
      ? Math.min(this.#streak + 1, 2 * STREAK_MIN)
      : Math.max(0, this.#streak - 10);
    this.#acknowledgedMs = nowMs;
  }

  advice(nowMs: number): string | undefined {
    return this.#streak >= STREAK_MIN && nowMs < this.#acknowledgedMs + VALID_MS
      ? ADVICE
      : undefined;
  }
}
