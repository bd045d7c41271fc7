// Whether what was asked for comes: since when it does not, and why. For a broker that refuses or
// breaks off, and for one that keeps silent. `health()` and the log both draw on it.

import { Backoff, logRetry, type RetriedWork } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import { asMillraceError } from "./partition-failure.js";

interface RetryOptions {
  readonly retryBackoffMs: number;
  readonly retryBackoffMaxMs: number;
}

/**
 * A response may be this late before its lateness counts: busy machines and slow networks are no
 * trouble.
 */
const GRACE_MS = 1_000;

export interface FetchProblem {
  readonly error: MillraceError;
  /** Since the first failure in a row, or since the response is late. */
  readonly forMs: number;
}

export class FetchHealth {
  #failureCount = 0;
  #failingSinceMs = 0;
  #error: MillraceError | undefined;
  #dueAtMs = Number.POSITIVE_INFINITY;

  /** A question leaves, whose answer should be here by `dueAtMs`. */
  asked(dueAtMs: number): void {
    this.#dueAtMs = dueAtMs;
  }

  /** It was given up; that is no failure of the peer. */
  dropped(): void {
    this.#dueAtMs = Number.POSITIVE_INFINITY;
  }

  /** Returns how many failures in a row came before this one. */
  failed(error: unknown, nowMs: number): number {
    if (this.#error === undefined) {
      this.#failingSinceMs = Math.min(nowMs, this.#dueAtMs);
    }
    this.#error = asMillraceError(error);
    this.dropped();
    return this.#failureCount++;
  }

  /** As `failed`, for an attempt that will be repeated. A lasting failure is logged. */
  retrying(
    error: unknown,
    runtime: Pick<ClientRuntime, "clock" | "logger">,
    work: RetriedWork,
  ): number {
    const nowMs = runtime.clock.monotonicMs();
    const failureCount = this.failed(error, nowMs);
    logRetry(runtime, work, this.trouble(nowMs));
    return failureCount;
  }

  succeeded(): void {
    this.#failureCount = 0;
    this.#error = undefined;
    this.dropped();
  }

  /**
   * undefined: all is well, as far as is known.
   * @param otherDueAtMs when another message of the same broker is due
   */
  trouble(nowMs: number, otherDueAtMs: number = this.#dueAtMs): FetchProblem | undefined {
    if (this.#error !== undefined) {
      return { error: this.#error, forMs: nowMs - this.#failingSinceMs };
    }
    const lateMs = nowMs - Math.min(this.#dueAtMs, otherDueAtMs);
    if (lateMs <= GRACE_MS) {
      return undefined;
    }
    const seconds = Math.floor(lateMs / 1000);
    const error = new MillraceError("REQUEST_TIMED_OUT", `no response yet, ${seconds} s late`);
    return { error, forMs: lateMs };
  }
}

/** Returns whether a repetition of the failed request may succeed. */
export const isRetriable = (error: unknown): boolean => isMillraceError(error) && error.retriable;

/** How long to rest between attempts, as the consumer's options say. */
export function retryBackoff(
  client: Pick<ClusterPort, "runtime">,
  { retryBackoffMs, retryBackoffMaxMs }: RetryOptions,
): Backoff {
  const { random } = client.runtime;
  return new Backoff({ initialMs: retryBackoffMs, maxMs: retryBackoffMaxMs, random });
}
