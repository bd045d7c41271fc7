// Decides what becomes of a record after an attempt. Groups, queues and stream applications all ask
// this one function. It does no I/O, and the first row that fits decides:
//
//   outcome      condition                                         fate
//   -----------  ------------------------------------------------  ---------------------------------
//   returned                                                       done
//   rejected                                                       dead, with the handler's reason
//   interrupted  attempts are left, or deliveries are              retry at once
//   interrupted                                                    dead: no worker finished it
//   threw        this was the last of `attempts`                   dead, with the error
//   threw        undecodable bytes hold up their partition         dead, with the error
//   threw        `isRetriable` returns false                       dead, with the error
//   threw        no `isRetriable`, and the record's data is unfit  dead, with the error
//   threw                                                          retry after the backoff
//   released     `retry` is not set                                retry after the handler's delay
//   released     this was the last of `attempts`                   dead
//   released     it names an error that `isRetriable` refuses      dead, with that error
//   released                                                       retry after the handler's delay
//
// "Dead" means a dead letter. A run without a dead-letter topic keeps the record, and ends if the
// handler threw.

import { Backoff, describeError, duration, integerFrom, synchronous } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { Random } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";
import { BACKOFF_MAX_MS, BACKOFF_MS, type RetryConfig, TIME_MAX } from "./run-options.js";

/** How an attempt ended. */
export type Outcome =
  | { readonly kind: "returned" }
  | {
      readonly kind: "threw";
      readonly error: unknown;
      /** The error says that this very record cannot be decoded, or misses its schema. */
      readonly isUnfit: boolean;
      /** Later records would wait for a retry, as they do in a group. */
      readonly holdsPartition?: boolean;
    }
  | { readonly kind: "released"; readonly delayMs: number; readonly error?: unknown }
  | { readonly kind: "rejected"; readonly error?: unknown }
  /**
   * The last delivery ended without an outcome, as in a crash. `deliveries` counts those that are
   * charged to this record, and `deliveryLimit` is the broker's bound for them.
   */
  | { readonly kind: "interrupted"; readonly deliveries: number; readonly deliveryLimit: number };

export type Fate =
  | { readonly kind: "done" }
  /** `problem` describes a function of `retry` whose result could not be used as it was. */
  | { readonly kind: "retry"; readonly delayMs: number; readonly problem?: string | undefined }
  | { readonly kind: "dead"; readonly cause: unknown };

export interface RetryPolicy {
  /** Undefined if the user has set none: a record then has one attempt. */
  readonly retry: RetryConfig | undefined;
  /** The delays of a `backoffMs` that is a number. */
  readonly backoff: Pick<Backoff, "delayMs">;
}

/** Returns the policy of a run. Its first delay is between `backoffMs` and twice as much. */
export function retryPolicy(retry: RetryConfig | undefined, random: Random): RetryPolicy {
  const minMs = typeof retry?.backoffMs === "number" ? retry.backoffMs : BACKOFF_MS;
  const maxMs = Math.max(minMs, retry?.backoffMaxMs ?? BACKOFF_MAX_MS);
  return { retry, backoff: new Backoff({ initialMs: 2 * minMs, minMs, maxMs, random }) };
}

export const isLastAttempt = (attempts: number, { retry }: RetryPolicy): boolean =>
  attempts >= (retry?.attempts ?? 1);

/** @param attempts the attempts that the record has used, with this one */
export function fateOf(outcome: Outcome, attempts: number, policy: RetryPolicy): Fate {
  const { retry } = policy;
  const isLast = isLastAttempt(attempts, policy);
  switch (outcome.kind) {
    case "returned":
      return { kind: "done" };
    case "rejected":
      return dead(outcome.error ?? new Error("the handler rejected the record"));
    case "interrupted":
      return isLast && outcome.deliveries >= outcome.deliveryLimit
        ? dead(
            new Error("no worker finished the record, because each one crashed or lost its lock"),
          )
        : { kind: "retry", delayMs: 0 };
    case "threw": {
      const isHopeless = outcome.isUnfit && outcome.holdsPartition && !missesSchema(outcome.error);
      return isLast || retry === undefined || isHopeless
        ? dead(outcome.error)
        : afterError(outcome, retry, () => backoffOf(attempts, outcome.error, policy));
    }
    case "released": {
      const { delayMs, error } = outcome;
      if (retry !== undefined && isLast) {
        return dead(error ?? new Error("the handler released the record in its last attempt"));
      }
      return retry === undefined || error === undefined
        ? { kind: "retry", delayMs }
        : afterError({ error, isUnfit: false }, retry, () => ({ delayMs }));
    }
  }
}

/**
 * Returns whether the error says that this record cannot be decoded. An error with the same code may
 * be about another record, such as a table's row or a record that the handler sends.
 */
export function isUnfit(error: unknown, { offset, partition, topic }: ConsumerRecord): boolean {
  if (!isMillraceError(error) || error.code !== "INVALID_RECORD") {
    return false;
  }
  const { details } = error;
  return (
    details["topic"] === topic && details["partition"] === partition && details["offset"] === offset
  );
}

/**
 * Returns whether unfit data was decoded, and then refused by its schema, so that a newer program may
 * accept it. A serde reports both kinds with `issues`, and adds a `cause` if its decoder has failed.
 */
function missesSchema(error: unknown): boolean {
  const { cause, issues } = Object(error);
  return isMillraceError(error) ? missesSchema(cause) : issues !== undefined && cause === undefined;
}

type Delay = Omit<Extract<Fate, { kind: "retry" }>, "kind">;

const dead = (cause: unknown): Fate => ({ kind: "dead", cause });

export const NOT_SYNCHRONOUS = "the function must be synchronous, but it returned a promise";

function afterError(
  { error, isUnfit }: { readonly error: unknown; readonly isUnfit: boolean },
  { isRetriable = () => !isUnfit }: RetryConfig,
  delay: () => Delay,
): Fate {
  let problem: string | undefined;
  try {
    if (!synchronous(isRetriable(error), NOT_SYNCHRONOUS)) {
      return dead(error);
    }
  } catch (thrown) {
    problem = `retry.isRetriable failed, so the record is retried: ${describeError(thrown)}`;
  }
  const wait = delay();
  if (problem !== undefined && wait.problem !== undefined) {
    problem = `${problem}; ${wait.problem}`;
  }
  return { kind: "retry", delayMs: wait.delayMs, problem: problem ?? wait.problem };
}

const delayRule = duration((value, name) =>
  integerFrom(0, Number.POSITIVE_INFINITY)(
    typeof value === "number" ? Math.ceil(value) : value,
    name,
  ),
);

function backoffOf(attempts: number, error: unknown, { backoff, retry }: RetryPolicy): Delay {
  if (typeof retry?.backoffMs !== "function") {
    return { delayMs: backoff.delayMs(attempts - 1) };
  }
  try {
    const delayMs = delayRule(
      synchronous(retry.backoffMs(attempts, error), NOT_SYNCHRONOUS),
      "its result",
    );
    if (retry.backoffMaxMs === undefined && delayMs > TIME_MAX) {
      const problem = `retry.backoffMs returned ${delayMs} ms, so the longest possible wait applies: ${TIME_MAX} ms (24.8 days)`;
      return { delayMs: TIME_MAX, problem };
    }
    return { delayMs: Math.min(delayMs, retry.backoffMaxMs ?? TIME_MAX) };
  } catch (thrown) {
    const problem = `retry.backoffMs failed, so the default backoff applies: ${describeError(thrown)}`;
    return { delayMs: backoff.delayMs(attempts - 1), problem };
  }
}
