// The retry policy for a handler that failed, in ordinary groups and in queues.

import { Backoff } from "@millrace/client-core";
import type { Logger, Random } from "@millrace/runtime";
import type { RecordFailure } from "../consumer-events.js";
import type { ConsumerRecord } from "../consumer-record.js";
import { isHopeless, stackOf } from "./dead-letters.js";
import type { RunConfig } from "./run-options.js";

type Retry = RunConfig["retry"];

export const attemptBackoff = ({ backoffMaxMs, backoffMs }: Retry, random: Random): Backoff =>
  new Backoff({
    // The delay before an attempt is half of it at least.
    initialMs: 2 * backoffMs,
    minMs: backoffMs,
    maxMs: Math.max(backoffMs, backoffMaxMs),
    random,
  });

/** Whether a record that has failed `attempts` times is not tried again. */
export function isFinalFailure(retry: Retry, attempts: number, error: unknown): boolean {
  if (attempts >= retry.attempts || isHopeless(error)) {
    return true;
  }
  try {
    return !retry.isRetriable(error);
  } catch {
    return false;
  }
}

/** Logs a failure, and returns it as an event. */
export function reportFailure(
  logger: Logger,
  {
    attempts,
    error,
    isFinal,
    record,
  }: Pick<RecordFailure, "attempts" | "error" | "isFinal"> & { readonly record: ConsumerRecord },
): RecordFailure {
  const { offset, partition, topic } = record;
  const failure = { topic, partition, offset, attempts, isFinal };
  // Retries are routine: only the first failure and the last are warnings.
  const level = attempts === 1 || isFinal ? "warn" : "debug";
  logger[level]({ ...failure, error: stackOf(error) }, "a record failed");
  return { ...failure, error };
}
