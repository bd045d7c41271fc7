// One step of an admin call: its time, its retries, and the requests and look-ups of an attempt.

import type { Duration, TopicMetadata } from "@millrace/client-core";
import { IdleTimer, millisecondsOf } from "@millrace/client-core";
import {
  type ApiName,
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { settlesWithin } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";

/** The options of every call. */
export interface CallOptions {
  /** For the call with all its steps and retries. Default: the admin's `timeoutMs` for each step. */
  readonly timeoutMs?: Duration | undefined;
  /** Ends the wait for the call. A change that was already sent may still take effect. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The options of one step of a call. */
export interface StepOptions extends CallOptions {
  /** The end of the call's `timeoutMs` by the monotonic clock, which all its steps share. */
  readonly deadlineMs?: number | undefined;
}

export interface AdminContext {
  readonly client: ClusterPort;
  readonly timeoutMs: number;
  /** The SDK has chosen `timeoutMs`, so it limits only silence. */
  readonly isIdleTimeout?: boolean;
}

/** One attempt's share of the call's time. */
export interface Attempt {
  readonly number: number;
  /** The time for the attempt's next request. */
  readonly timeoutMs: number;
  readonly isIdleTimeout?: boolean;
  readonly onTransfer?: () => void;
  readonly signal: AbortSignalLike | undefined;
  /** An earlier attempt may have taken effect although its response never came. */
  readonly isRepeated: boolean;
  /** Waits at most `timeoutMs` for a metadata look-up, whose request other callers share. */
  lookUp<T>(metadata: Promise<T>): Promise<T>;
}

const timeoutOf = (context: AdminContext, options: StepOptions): number =>
  millisecondsOf(options.timeoutMs ?? context.timeoutMs, "timeoutMs");

/** Starts a step's timeout, within the call's. Returns a function that gives the remaining time. */
export function startStep(context: AdminContext, options: StepOptions): () => number {
  const { clock } = context.client.runtime;
  const { deadlineMs = Number.POSITIVE_INFINITY } = options;
  const endMs = Math.min(clock.monotonicMs() + timeoutOf(context, options), deadlineMs);
  return () => Math.max(0, endMs - clock.monotonicMs());
}

/**
 * Returns options that give each step the whole `timeoutMs`. They are for work that lasts as long as
 * its data needs, such as a backup: only the signal ends the wait for it.
 */
export const forEachStep = ({ signal, timeoutMs }: StepOptions): StepOptions => ({
  signal,
  timeoutMs,
});

/** Calls `operation` until it succeeds or fails permanently. */
export function call<T>(
  context: AdminContext,
  options: StepOptions,
  operation: (attempt: Attempt) => Promise<T>,
): Promise<T> {
  const { client } = context;
  const { signal } = options;
  const { clock } = client.runtime;
  const isIdleTimeout =
    context.isIdleTimeout === true && (options.timeoutMs ?? options.deadlineMs) === undefined;
  const timer = isIdleTimeout ? new IdleTimer(clock, context.timeoutMs) : undefined;
  const remainingMs = timer === undefined ? startStep(context, options) : () => timer.remainingMs;
  if (remainingMs() === 0) {
    const message = `the call did not finish within ${timeoutOf(context, options)} ms`;
    return Promise.reject(new MillraceError("REQUEST_TIMED_OUT", message));
  }
  const requestMs = (): number => Math.min(client.requestTimeoutMs, remainingMs());
  let isRepeated = false;
  let unreachable: MillraceError | undefined;
  let refusal: MillraceError | undefined;
  const lookUp = async <Value>(metadata: Promise<Value>): Promise<Value> => {
    if (await settlesWithin(metadata, clock, requestMs())) {
      return await metadata;
    }
    // A look-up that still waits for its connection must not hide why there is none.
    throw unreachable ?? new MillraceError("REQUEST_TIMED_OUT", "no response to metadata in time");
  };
  const result = client.retry(
    async (number) => {
      try {
        return await operation({
          number,
          get timeoutMs() {
            return requestMs();
          },
          signal,
          isIdleTimeout: isIdleTimeout && client.hasIdleTimeout === true,
          onTransfer: () => timer?.restart(),
          isRepeated,
          lookUp,
        });
      } catch (error) {
        // An attempt whose time ended while it waited for a connection does not say why there is none.
        if (unreachable !== undefined && isUnsentTimeout(error)) {
          throw unreachable;
        }
        unreachable =
          isMillraceError(error) && error.code === "CONNECTION_FAILED" ? error : undefined;
        isRepeated ||= isOutcomeUnknown(error);
        if (isMillraceError(error) && !isTimeout(error)) {
          // A broker's own words say more than a connection that broke afterwards.
          refusal = error.code === "NETWORK_EXCEPTION" ? (refusal ?? error) : error;
        }
        throw withEarlier(error, refusal);
      }
    },
    { timeoutMs: remainingMs(), isIdleTimeout, signal, operation: "an admin call" },
  );
  return timer === undefined ? result : result.finally(() => timer.cancel());
}

function isUnsentTimeout(error: unknown): boolean {
  return (
    isMillraceError(error) &&
    error.code === "CONNECTION_FAILED" &&
    error.details?.["api"] !== undefined
  );
}

const isTimeout = (error: MillraceError): boolean =>
  error.code === "REQUEST_TIMED_OUT" || isUnsentTimeout(error);

/** The last attempt may have only milliseconds left, and its timeout must not hide the real obstacle. */
function withEarlier(error: unknown, earlier: MillraceError | undefined): unknown {
  if (earlier === undefined || !isMillraceError(error) || !isTimeout(error)) {
    return error;
  }
  const { code, details, fatal, reason, retriable } = error;
  const message = `${reason}; an earlier attempt failed with ${earlier.message}`;
  return new MillraceError(code, message, { cause: earlier, details, fatal, retriable });
}

function isOutcomeUnknown(error: unknown): boolean {
  return (
    isMillraceError(error) &&
    (error.code === "NETWORK_EXCEPTION" || error.code === "REQUEST_TIMED_OUT")
  );
}

/** Makes a call of one request that any broker answers. Returns the response. */
export function askAny<Name extends ApiName>(
  context: AdminContext,
  api: Name,
  request: RequestOf<Name>,
  options: StepOptions,
): Promise<ResponseOf<Name>> {
  return call(context, options, async (attempt) => {
    return (await context.client.request("any", api, request, attempt)).body;
  });
}

/** Makes a call of one request that tells the controller the attempt's time. Returns the response. */
export function askController<Name extends ApiName>(
  context: AdminContext,
  api: Name,
  request: Omit<RequestOf<Name>, "timeoutMs">,
  options: StepOptions,
): Promise<ResponseOf<Name>> {
  return call(context, options, async (attempt) => {
    const timed = { ...request, timeoutMs: Math.ceil(attempt.timeoutMs) } as RequestOf<Name>;
    return (await context.client.request("controller", api, timed, attempt)).body;
  });
}

/** Returns a topic's metadata, from the cache while that is fresh. */
export const knownTopic = (
  { client }: AdminContext,
  name: string,
  attempt: Attempt,
): Promise<TopicMetadata> => attempt.lookUp(client.metadata.topic(name, attempt));

/** Asks for a topic's metadata, because another client may have widened or recreated the topic. */
export async function currentTopic(
  context: AdminContext,
  name: string,
  attempt: Attempt,
): Promise<TopicMetadata> {
  await attempt.lookUp(context.client.metadata.refresh([name], attempt));
  return await knownTopic(context, name, attempt);
}
