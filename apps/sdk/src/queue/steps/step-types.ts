// The calls that a handler has in a queue with `steps`, and what a look-up shows of them.

import type { PlatformAbortSignal } from "@millrace/client-consumer";
import type { AsJson, Duration } from "@millrace/client-core";
import type { AddOptions } from "../add-options.js";
import type { QueueDefinition } from "../queue-definition.js";

/** The argument of a step's function. */
export interface StepContext {
  /** The same in every try of this step, also after a retry or an outbox's `resend`, and in no other step. Pass it on as an idempotency key. */
  readonly id: string;
  /** The number of this try, from 1. */
  readonly attempt: number;
  /** Aborts when the handler's signal does, or when the handler has returned without this step. */
  readonly signal: PlatformAbortSignal;
}

/** The options of `waitFor`. */
export interface WaitForOptions {
  /** After this time the wait resolves to undefined. Default: no limit. */
  readonly timeoutMs?: Duration | undefined;
}

/** The options of `add` that all children of a call get. If their definition limits keys, `key` is the parent's unless it is given, and null stands for none. */
export type ChildOptions = Pick<AddOptions, "key" | "priority">;

/** A queue with results, or its definition. */
export type ChildQueue<In, Result> =
  | { readonly name: string; add(data: In): Promise<unknown>; result(id: string): Promise<Result> }
  // biome-ignore lint/suspicious/noExplicitAny: a serde is invariant in its types.
  | QueueDefinition<In, any, any, Result>;

/** The steps and waits of a job. Each call needs `steps: true`, and a name that is unique within the job. */
export interface JobSteps {
  /**
   * Runs `work`, and stores its value as JSON. Later deliveries of the job get that value without a call.
   * A step that throws is tried again as the queue's `retry` says, and the error of its last try is thrown.
   * @example
   * ```ts
   * const charge = await job.step("charge", ({ id }) => payments.charge(job.data, { idempotencyKey: id }));
   * ```
   */
  step<T>(name: string, work: (context: StepContext) => T | PromiseLike<T>): Promise<StepValue<T>>;
  /** Resolves after the time, however long it is. The job holds no worker meanwhile. */
  sleep(name: string, durationMs: Duration): Promise<void>;
  /** Resolves to the value of `queue.notify` with this name, also if that came earlier. */
  waitFor<T = unknown>(name: string, options?: WaitForOptions): Promise<T | undefined>;
  /**
   * Adds a job for each item, waits for all of them, and resolves to their results in order.
   * @throws an error with the code `JOB_FAILED` if one has failed or was removed
   */
  children<In, Result>(
    name: string,
    queue: ChildQueue<In, Result>,
    items: readonly NoInfer<In>[],
    options?: ChildOptions,
  ): Promise<Result[]>;
}

/** The value of a step after its way through JSON. */
// biome-ignore lint/suspicious/noConfusingVoidType: a function without a result has this type.
export type StepValue<T> = T extends undefined | void ? undefined : AsJson<T>;

/** The part of an error that a run stores. */
export interface StepError {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number;
  /** The `name`, `message` and `code` of its cause. */
  readonly cause?: StepError;
  /** Its other own strings, numbers and booleans, such as `status`. They share 4 kB with the cause. */
  readonly [field: string]: unknown;
}

export type StepKind = "step" | "sleep" | "waitFor" | "children";

/** A call at which a job waits. A `step` waits for its next try. */
export interface JobWait {
  readonly name: string;
  readonly kind: StepKind;
  /** When the wait ends at the latest, or the job next looks for its children; null without a limit. */
  readonly untilMs: number | null;
}

/** A step, a wait or a notification of a job. */
export interface JobStep {
  readonly name: string;
  readonly kind: StepKind;
  /** `notified`: the job has not come to this `waitFor` yet. */
  readonly state: "done" | "failed" | "retrying" | "waiting" | "timed out" | "notified";
  /** The tries of a `step` that have ended. */
  readonly tries?: number;
  readonly startedAt?: number;
  readonly finishedAt?: number;
  /** The error of the last failed try. */
  readonly error?: StepError;
  readonly value?: unknown;
  /** The ids of the children are `idPrefix` and their index. */
  readonly children?: {
    readonly queue: string;
    readonly idPrefix: string;
    readonly count: number;
    readonly done: number;
    readonly failed: number;
  };
}
