// What a handler's failure means for its record.

import {
  BaseRpcExceptionFilter,
  KafkaRetriableException,
  RpcException,
} from "@nestjs/microservices";
import type { RetryOptions, RunOptions } from "millrace";
import { wrapMethod } from "../wrap-method.js";
import { MillraceContext } from "./context.js";

/** The backoff of kafkajs, whose consumer restarts until the record succeeds. */
const ENDLESS = { attempts: 1_000_000, backoffMs: 300, backoffMaxMs: 30_000 };
/** The attempts of kafkajs before such a restart. */
const ATTEMPTS = 6;

const isAskedFor = (error: unknown): boolean => error instanceof KafkaRetriableException;

/** Returns whether a failing record holds its partition until it succeeds. */
export const retriesEndlessly = (run: RunOptions): boolean =>
  run.retry === undefined && run.deadLetter === undefined;

/** Returns the run's retry policy, under which a `KafkaRetriableException` is always retriable. */
export function retryOf(run: RunOptions): RetryOptions {
  const { retry } = run;
  if (retry === undefined) {
    return retriesEndlessly(run)
      ? ENDLESS
      : { ...ENDLESS, attempts: ATTEMPTS, isRetriable: isAskedFor };
  }
  const isRetriable = retry?.isRetriable;
  return typeof isRetriable === "function"
    ? { ...retry, isRetriable: (error) => isAskedFor(error) || isRetriable(error) }
    : retry;
}

// NestJS' default filter replaces an error with "Internal server error", which suits a reply.
// `isRetriable` and a dead letter need the error itself.
const hidden = new WeakMap<MillraceContext, Error>();

wrapMethod(BaseRpcExceptionFilter, "catch", (_filter, original, [exception, host]) => {
  const context: unknown = Object(host).getArgByIndex?.(1);
  const error = exception instanceof RpcException ? exception.getError() : exception;
  if (context instanceof MillraceContext && error instanceof Error) {
    hidden.set(context, error);
  }
  return original();
});

/** Returns the error behind what the exception filters passed on. */
export function errorOf(cause: unknown, context: MillraceContext): Error {
  if (cause instanceof Error) {
    return cause;
  }
  return (
    hidden.get(context) ?? new Error(Object(cause).message ?? JSON.stringify(cause), { cause })
  );
}
