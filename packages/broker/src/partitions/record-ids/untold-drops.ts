// A Kafka client and the sender of a delayed record cannot be told that a record was dropped for its
// id. If that record differed from the first one, the log and the cluster's health name the topic.

import type { ServerRuntime } from "@millrace/runtime";
import type { IdSender } from "./id-sender.js";

/** Health names a topic for this long after its last such record. */
const REPORT_MS = 3_600_000;
const operation = "storing records that reuse an id";

const causes: Partial<Record<IdSender, string>> = {
  kafka:
    "a Kafka client's record was dropped, because the topic has its __record.id with another key or value: give each record its own id, or remove that header from forwarded records",
  broker:
    "a delayed record was dropped after its send had succeeded, because the topic has its recordId with another key or value: give each record its own id, or send it with replace: true",
};

export class UntoldDrops {
  readonly #runtime: Pick<ServerRuntime, "clock" | "logger" | "stalls">;
  /** The monotonic time at which the report ends, by topic. */
  readonly #reportedUntil = new Map<string, number>();

  constructor(runtime: Pick<ServerRuntime, "clock" | "logger" | "stalls">) {
    this.#runtime = runtime;
  }

  /** Reports that a differing record was dropped, unless its sender learns that itself. */
  report(topic: string, sender: IdSender): void {
    const { clock, logger, stalls } = this.#runtime;
    const cause = causes[sender];
    if (cause === undefined) {
      return;
    }
    if (!this.#reportedUntil.has(topic)) {
      logger.warn({ topic }, cause);
    }
    this.#reportedUntil.set(topic, clock.monotonicMs() + REPORT_MS);
    stalls?.blocked({ operation, subject: topic }, cause);
  }

  expire(): void {
    const { clock, stalls } = this.#runtime;
    for (const [topic, untilMs] of this.#reportedUntil) {
      if (untilMs <= clock.monotonicMs()) {
        this.#reportedUntil.delete(topic);
        stalls?.resolved({ operation, subject: topic });
      }
    }
  }
}
