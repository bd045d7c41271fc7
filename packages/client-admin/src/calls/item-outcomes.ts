// Requests about several things at once (topics, partitions, configurations) fail or succeed for
// each alone. Items that failed with a retriable error are asked for again, the others are left in
// peace.

import { type Duration, errorFromItem, unknownTopicError } from "@millrace/client-core";
import { millisecondsOf } from "@millrace/client-core/internal";
import { isMillraceError, MillraceError, NAMES_MAX } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";

/** The options of every call. */
export interface CallOptions<Time = number> {
  /** For the call with all its steps and retries. Default: the admin's `timeoutMs` for each step. */
  readonly timeoutMs?: Time | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

/** The options of one step of a call. */
export interface StepOptions extends CallOptions<Duration> {
  /** The end of the call's `timeoutMs` by the monotonic clock, which all its steps share. */
  readonly deadlineMs?: number | undefined;
}

export type Outcome<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: MillraceError };

/** One of several results: `ok` distinguishes the two. */
export type ItemResult<Value> =
  | ({ readonly ok: true } & Value)
  | { readonly ok: false; readonly name: string; readonly error: MillraceError };

export interface AdminContext {
  readonly client: ClusterPort;
  readonly timeoutMs: number;
}

/** One attempt's share of the call's time. */
export interface Attempt {
  readonly number: number;
  /** The time for the attempt's next request. */
  readonly timeoutMs: number;
  readonly signal: AbortSignalLike | undefined;
  /** An earlier attempt may have taken effect although its response never came. */
  readonly isRepeated: boolean;
}

/** Calls `operation` until it succeeds or fails permanently. */
export function call<T>(
  context: AdminContext,
  options: StepOptions,
  operation: (attempt: Attempt) => Promise<T>,
): Promise<T> {
  const { client } = context;
  const { signal } = options;
  const { clock } = client.runtime;
  const timeoutMs = millisecondsOf(options.timeoutMs ?? context.timeoutMs, "timeoutMs");
  const deadlineMs = Math.min(
    clock.monotonicMs() + timeoutMs,
    options.deadlineMs ?? Number.POSITIVE_INFINITY,
  );
  const remainingMs = (): number => Math.max(0, deadlineMs - clock.monotonicMs());
  if (remainingMs() === 0) {
    const message = `the call did not finish within ${timeoutMs} ms`;
    return Promise.reject(new MillraceError("REQUEST_TIMED_OUT", message));
  }
  let isRepeated = false;
  let unreachable: MillraceError | undefined;
  return client.retry(
    async (number) => {
      try {
        return await operation({
          number,
          get timeoutMs() {
            return Math.min(client.requestTimeoutMs, remainingMs());
          },
          signal,
          isRepeated,
        });
      } catch (error) {
        // A look-up that still waited for its connection would hide why there is none.
        if (unreachable !== undefined && isLookUpTimeout(error)) {
          throw unreachable;
        }
        unreachable =
          isMillraceError(error) && error.code === "CONNECTION_FAILED" ? error : undefined;
        isRepeated ||= isOutcomeUnknown(error);
        throw error;
      }
    },
    { timeoutMs: remainingMs(), signal, operation: "an admin call" },
  );
}

const isLookUpTimeout = (error: unknown): boolean =>
  isMillraceError(error) &&
  error.code === "REQUEST_TIMED_OUT" &&
  error.details["api"] === "metadata";

function isOutcomeUnknown(error: unknown): boolean {
  return (
    isMillraceError(error) &&
    (error.code === "NETWORK_EXCEPTION" || error.code === "REQUEST_TIMED_OUT")
  );
}

/**
 * Calls `send` with the items that have no final outcome yet. Items still failing when the time is
 * over keep their last error; only a request that failed as a whole throws.
 */
export async function callForEach<Item, Value>(
  context: AdminContext,
  request: {
    readonly items: readonly Item[];
    readonly options: CallOptions<Duration>;
    send(items: readonly Item[], attempt: Attempt): Promise<ReadonlyMap<Item, Outcome<Value>>>;
  },
): Promise<ReadonlyMap<Item, Outcome<Value>>> {
  const outcomes = new Map<Item, Outcome<Value>>();
  let open = request.items;
  if (open.length === 0) {
    return outcomes;
  }
  try {
    await call(context, request.options, async (attempt) => {
      for (let from = 0; from < open.length; from += NAMES_MAX) {
        const part = open.slice(from, from + NAMES_MAX);
        for (const [item, outcome] of await request.send(part, attempt)) {
          outcomes.set(item, outcome);
        }
      }
      open = open.filter((item) => isOpen(outcomes.get(item)));
      const retriable = open
        .map((item) => outcomes.get(item))
        .find((outcome) => outcome?.ok === false);
      if (retriable?.ok === false) {
        throw retriable.error;
      }
    });
  } catch (error) {
    if (!isMillraceError(error) || !open.some((item) => isErrorOf(outcomes.get(item), error))) {
      throw error;
    }
  }
  return outcomes;
}

function isOpen<Value>(outcome: Outcome<Value> | undefined): boolean {
  return outcome === undefined || (!outcome.ok && outcome.error.retriable);
}

function isErrorOf<Value>(outcome: Outcome<Value> | undefined, error: MillraceError): boolean {
  return outcome?.ok === false && outcome.error === error;
}

/**
 * Returns the outcome of one item of a response. An unknown topic is told with its name, and with
 * how to create it.
 */
export function outcomeOf<Value>(
  item: { readonly errorCode: number; readonly errorMessage: string | null },
  details: Readonly<Record<string, unknown>>,
  value: () => Value,
): Outcome<Value> {
  if (item.errorCode === 0) {
    return { ok: true, value: value() };
  }
  const error = errorFromItem(item, details);
  const { partition, topic } = details;
  const isTopicUnknown =
    error.code === "UNKNOWN_TOPIC_OR_PARTITION" &&
    typeof topic === "string" &&
    partition === undefined;
  return { ok: false, error: isTopicUnknown ? unknownTopicError(topic) : error };
}

/** The response left out something that was asked for. */
export function unanswered(what: string): Outcome<never> {
  return {
    ok: false,
    error: new MillraceError("PROTOCOL_VIOLATION", `the broker's response leaves out ${what}`),
  };
}

/** The value, or the error thrown. */
export function requireValue<Value>(outcome: Outcome<Value> | undefined): Value {
  if (outcome === undefined) {
    throw new MillraceError("PROTOCOL_VIOLATION", "the broker's response is empty");
  }
  if (!outcome.ok) {
    throw outcome.error;
  }
  return outcome.value;
}

export function resultOf<Value>(
  name: string,
  outcome: Outcome<Value> | undefined,
): ItemResult<Value> {
  const known = outcome ?? unanswered(name);
  return known.ok ? { ok: true, ...known.value } : { ok: false, name, error: known.error };
}
