// Applies `retry` and `deadLetter` to the records and timers whose operators threw.

import {
  BACKOFF_MAX_MS,
  BACKOFF_MS,
  deadLetter,
  fateOf,
  letterStack,
} from "@millrace/client-consumer";
import { Backoff, describeError } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer";
import { LETTER_STORE_HEADER } from "@millrace/protocol";
import type { ClientRuntime, Clock } from "@millrace/runtime";
import { type ConsumerRecord, deadLetterHeaders } from "millrace";
import { FatalError } from "../state/fatal-error.js";
import type { StreamsConfig } from "../streams-options.js";

export interface TaskRuntime extends Pick<ClientRuntime, "random"> {
  readonly clock: Pick<Clock, "monotonicMs" | "nowMs">;
  readonly logger: Pick<ClientRuntime["logger"], "error" | "warn">;
}

/** The entry of a window, a join or a timer that was due. */
export interface FailedEntry {
  readonly store: string;
  readonly partition: number;
  readonly key: string;
  readonly value: string;
}

/** A failed attempt of an operator: on a record, or on a window, a join or a timer that was due. */
export interface OperatorFailure {
  /** The record's topic; absent for an entry of a store. */
  readonly topic?: string;
  readonly partition: number;
  /** The record's offset; absent for an entry of a store. */
  readonly offset?: number;
  /** The name of the entry's store; absent for a record. */
  readonly store?: string;
  /** The number of attempts so far. */
  readonly attempts: number;
  /** No attempt follows: the input becomes a dead letter, or ends the run. */
  readonly isFinal: boolean;
  /** The error that the operator threw. */
  readonly error: unknown;
}

export type FailureListener = (failure: OperatorFailure) => void;

/** Operators make no requests, so these codes are about the task's own input, state or output. */
function isUnfit(error: unknown): boolean {
  const code = (error as { readonly code?: unknown } | undefined)?.code;
  return code === "CORRUPT_RECORD" || code === "INVALID_RECORD";
}

/** The failures of one record or timer so far. */
export interface Retries {
  /** The monotonic time of the first. */
  readonly sinceMs: number;
  readonly attempts: number;
  /** A timer has neither. */
  readonly topic?: string;
  readonly offset?: number;
}

export class Failures {
  /** Those that `retryAtMs` belongs to. */
  retries: Retries | undefined;
  /** The monotonic time of the next attempt; undefined while the task waits for none. */
  retryAtMs: number | undefined;
  readonly #config: StreamsConfig;
  readonly #runtime: TaskRuntime;
  readonly #backoff: Backoff;
  readonly #onFailed: FailureListener | undefined;

  constructor(config: StreamsConfig, runtime: TaskRuntime, onFailed?: FailureListener) {
    const { backoffMs, backoffMaxMs: maxMs = BACKOFF_MAX_MS } = config.retry;
    const initialMs = typeof backoffMs === "number" ? backoffMs : BACKOFF_MS;
    this.#config = config;
    this.#runtime = runtime;
    this.#onFailed = onFailed;
    this.#backoff = new Backoff({
      initialMs,
      minMs: Math.min(initialMs, maxMs),
      maxMs,
      random: runtime.random,
    });
  }

  /**
   * Returns the dead letter, or undefined after scheduling another attempt.
   * @throws the error itself, when it is final and there is no dead-letter topic
   */
  handle(
    subject: ConsumerRecord | FailedEntry,
    error: unknown,
    attempts: number,
  ): TakenRecord | undefined {
    if (error instanceof FatalError) {
      throw error;
    }
    const { deadLetter: topic, name: group, retry } = this.#config;
    const { clock, logger } = this.#runtime;
    const place =
      "store" in subject
        ? { store: subject.store }
        : { topic: subject.topic, offset: subject.offset };
    const { partition } = subject;
    const fields = {
      application: group,
      ...place,
      partition,
      attempts,
      error: describeError(error),
    };
    const outcome = {
      kind: "threw",
      error,
      isUnfit: isUnfit(error),
      holdsPartition: true,
    } as const;
    const fate = fateOf(outcome, attempts, { retry, backoff: this.#backoff });
    const isFinal = fate.kind !== "retry";
    this.#onFailed?.({ ...place, partition, attempts, isFinal, error });
    if (fate.kind === "retry") {
      logger.warn(
        { ...fields, ...(fate.problem !== undefined && { problem: fate.problem }) },
        "an operator failed; its task retries after a backoff",
      );
      this.retryAtMs = clock.monotonicMs() + fate.delayMs;
      const sinceMs = (attempts > 1 ? this.retries?.sinceMs : undefined) ?? clock.monotonicMs();
      this.retries = { ...place, sinceMs, attempts };
      return undefined;
    }
    if (topic === undefined) {
      logger.error(
        fields,
        "an operator failed and stops the application; fix it, or set deadLetter",
      );
      throw error;
    }
    logger.warn(fields, `an operator failed; its input goes to ${topic}`);
    const nowMs = clock.nowMs();
    if (!("store" in subject)) {
      return {
        ...deadLetter(topic, subject, { error, attempts, group, nowMs }),
        partition: undefined,
      };
    }
    const stack = letterStack(error);
    const headers = [
      { key: LETTER_STORE_HEADER, value: subject.store },
      { key: deadLetterHeaders.group, value: group },
      { key: deadLetterHeaders.attempts, value: String(attempts) },
      { key: deadLetterHeaders.message, value: describeError(error, 1_000) },
      ...(stack === undefined ? [] : [{ key: deadLetterHeaders.stack, value: stack }]),
      { key: deadLetterHeaders.failedAt, value: String(nowMs) },
    ];
    const { key, value } = subject;
    return { topic, partition: undefined, key, value, headers, timestamp: nowMs };
  }
}
