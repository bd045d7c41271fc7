// Every retry loop of a client reports its failures here. A failure that lasts is logged with its
// cause, at a rate that stays readable.

import { isMillraceError } from "@millrace/protocol";
import type { ClientRuntime, RetryReport } from "@millrace/runtime";
import { RateLimit } from "./connection/connection-log.js";
import { describeError } from "./error-text.js";

/** Shorter failures are normal while leaders change. */
export const LASTING_MS = 3_000;
const LOG_INTERVAL_MS = 30_000;
/** The number of rate limits that one client keeps. The oldest is forgotten first. */
const LIMITS_MAX = 1_000;

/** The connection log reports these errors. */
const connectionCodes: ReadonlySet<string> = new Set(["CONNECTION_FAILED", "NETWORK_EXCEPTION"]);

type Runtime = Pick<ClientRuntime, "clock" | "logger">;

/** The work that a loop retries, and its object. */
export interface RetriedWork {
  /** The activity as a noun phrase, such as "fetching". */
  readonly operation: string;
  readonly topic?: string | undefined;
  readonly partition?: number | null | undefined;
  readonly group?: string | undefined;
  readonly nodeId?: number | undefined;
}

const limitsByRuntime = new WeakMap<Runtime, Map<string, RateLimit>>();

/**
 * Reports a failed attempt that will be retried. `failure.forMs` is the time since the first
 * failure in a row. All partitions of a topic share one log line.
 */
export function logRetry(
  runtime: Runtime,
  { operation, ...subject }: RetriedWork,
  failure: { readonly error: unknown; readonly forMs: number } | undefined,
): void {
  if (failure === undefined || failure.forMs < LASTING_MS) {
    return;
  }
  const { error, forMs } = failure;
  const code = isMillraceError(error) ? error.code : "";
  if (connectionCodes.has(code)) {
    return;
  }
  const limit = limitOf(runtime, JSON.stringify([operation, subject.topic, subject.group, code]));
  if (limit.pass(runtime.clock.monotonicMs()) !== undefined) {
    const fields = { ...subject, error: describeError(error), stalledMs: Math.round(forMs) };
    runtime.logger.warn(fields, `${operation} keeps failing; retrying`);
  }
}

/** Returns the report of a client's `retry` loop. */
export function retryLog(runtime: Runtime, work: RetriedWork): RetryReport {
  return { retrying: (error, forMs) => logRetry(runtime, work, { error, forMs }) };
}

function limitOf(runtime: Runtime, key: string): RateLimit {
  const limits = limitsByRuntime.get(runtime) ?? new Map<string, RateLimit>();
  limitsByRuntime.set(runtime, limits);
  const limit = limits.get(key) ?? new RateLimit(LOG_INTERVAL_MS);
  limits.set(key, limit);
  if (limits.size > LIMITS_MAX) {
    const [oldest = ""] = limits.keys();
    limits.delete(oldest);
  }
  return limit;
}
