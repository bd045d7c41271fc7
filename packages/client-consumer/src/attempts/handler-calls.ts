// Calls the handler of a run, and says how each attempt has ended. Groups, transactional runs and
// queues all call their handlers here, and `fateOf` then decides what follows a failure. The first
// row that fits decides:
//
//   the handler  condition                                            the attempt has
//   -----------  ---------------------------------------------------  ---------------
//   threw        its partition or lock is gone, or `close` aborted    stopped
//   threw        the reader is closing, and that caused the error     stopped
//   either       `timeoutMs` had passed                               failed
//   threw                                                             failed
//   returned     it took its signal, and the signal had aborted       stopped
//   returned                                                          finished
//
// A stopped attempt has not failed and has not finished. Its record is delivered again, and its
// transactional output is dropped.
//
// The other files of this folder have the remaining rules for users' code: time-slicer.ts and pacer.ts
// share the event loop, and supervisor.ts says how long `close` waits.

import { isThenable, onAbort, SLOW_CALLBACK_WARNING_MS, slowCallback } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { contextsOf, type InContext } from "@millrace/runtime";
import { Attempt, type AttemptOptions } from "./attempt.js";
import { OverdueHandlers } from "./overdue-handlers.js";
import type { AroundAttempt, ListHandler, RecordHandler } from "./record-handler.js";
import type { Cohort } from "./running-work.js";
import { isCausedByClose, stopReasons } from "./stop-reasons.js";
import type { Supervisor } from "./supervisor.js";

/** The error of a stopped attempt. It never reaches the user. */
export class AttemptStopped extends Error {}

export interface HandlerCallsOptions {
  /** It is a `ListHandler` exactly if the attempts have lists. */
  readonly handler: RecordHandler | ListHandler;
  readonly group: string | undefined;
  readonly timeoutMs: number | undefined;
  /** Undefined: for at most `HOLD_MS`. */
  readonly holdAfterTimeout: boolean | undefined;
  readonly around: AroundAttempt | undefined;
}

/** How long a handler keeps its place after its time limit. */
const HOLD_MS = 300_000;

const REPEATED =
  "a handler returned after its signal had aborted, so its record is delivered again; if it had finished its work, give it more time with a group's rebalanceGraceMs, or with close({ timeoutMs })";

const tracing = { name: "tracing.traceAttempt", consequence: "its record stays unfinished" };

export class HandlerCalls {
  /** The context of the call of `run`, also for the functions of `retry`, and a result's codec. */
  readonly inContext: InContext;
  readonly #supervisor: Supervisor;
  readonly #options: HandlerCallsOptions;
  #hasWarnedOfRepeat = false;

  /** Create it within the user's call of `run`: each handler starts in that async context. */
  constructor(supervisor: Supervisor, options: HandlerCallsOptions) {
    this.#supervisor = supervisor;
    this.#options = options;
    this.inContext = contextsOf(supervisor.runtime).capture();
  }

  prepare(options: AttemptOptions): Attempt {
    return new Attempt(options, this.#supervisor.stopping);
  }

  /**
   * Returns the handler's result, or a promise for it. That promise rejects as the call would throw.
   * @throws AttemptStopped
   * @throws the error with which the attempt has failed
   */
  call(attempt: Attempt): unknown {
    if (attempt.isRevoked) {
      throw new AttemptStopped();
    }
    const cohort = this.#supervisor.work.beginHandler();
    let result: unknown;
    try {
      result = this.inContext(() => this.#callTraced(attempt));
    } catch (error) {
      return this.#threw(attempt, cohort, error);
    }
    return isThenable(result)
      ? result.then(
          (value) => this.#returned(attempt, cohort, value),
          (error: unknown) => this.#threw(attempt, cohort, error),
        )
      : this.#returned(attempt, cohort, result);
  }

  #returned(attempt: Attempt, cohort: Cohort, value: unknown): unknown {
    if (attempt.timeout !== undefined) {
      return this.#threw(attempt, cohort, attempt.timeout);
    }
    attempt.end();
    cohort.count -= 1;
    if (attempt.isCutShort) {
      this.#warnOfRepeat(attempt);
      throw new AttemptStopped();
    }
    return value;
  }

  /** `fetch` and `AbortSignal.any` watch a signal unseen, so no return after an abort is sure to be complete. */
  #warnOfRepeat(attempt: Attempt): void {
    const { reason } = attempt.takeSignal();
    const event = isMillraceError(reason) ? reason.details["event"] : undefined;
    if (!this.#hasWarnedOfRepeat && (event === "rebalance" || event === "close")) {
      this.#hasWarnedOfRepeat = true;
      const { offset, partition, topic } = attempt.record;
      const fields = { group: this.#options.group, topic, partition, offset, event };
      this.#supervisor.runtime.logger.warn(fields, REPEATED);
    }
  }

  #threw(attempt: Attempt, cohort: Cohort, error: unknown): never {
    attempt.end();
    cohort.count -= 1;
    const isStopped = attempt.isRevoked || (this.#supervisor.isClosing && isCausedByClose(error));
    throw isStopped ? new AttemptStopped() : error;
  }

  #callTraced(attempt: Attempt): unknown {
    const { around } = this.#options;
    return around === undefined ? this.#callInTime(attempt) : this.#callAround(attempt, around);
  }

  /** `timeoutMs` covers only the handler, so a tracer that hangs before or after it gets a warning. */
  async #callAround(attempt: Attempt, around: AroundAttempt): Promise<unknown> {
    const { clock, logger } = this.#supervisor.runtime;
    const warn = (): void => logger.warn({ callback: tracing.name }, slowCallback(tracing));
    let warningTimer: Timer = clock.setTimer(SLOW_CALLBACK_WARNING_MS, warn);
    let handled: Promise<unknown> | undefined;
    const watchAgain = (): void => {
      warningTimer = clock.setTimer(SLOW_CALLBACK_WARNING_MS, () => attempt.isOver || warn());
    };
    const work = (): unknown => {
      const result = this.#callInTime(attempt);
      if (isThenable(result)) {
        warningTimer.cancel();
        handled = Promise.resolve(result);
        handled.then(watchAgain, watchAgain);
      }
      return result;
    };
    try {
      const { context, list, record } = attempt;
      const value = await around(
        {
          record,
          attempt: context.attempt,
          group: this.#options.group,
          ...(list && { list: list.slice() }),
        },
        work,
      );
      // A tracer need not wait for the handler, but the commit must.
      return handled === undefined ? value : await handled;
    } finally {
      warningTimer.cancel();
    }
  }

  /** An attempt that passes `timeoutMs` fails when its handler returns, or when the hold is over. */
  #callInTime(attempt: Attempt): unknown {
    const { handler, holdAfterTimeout, timeoutMs } = this.#options;
    if (timeoutMs === undefined) {
      return callHandler(handler, attempt);
    }
    const { runtime } = this.#supervisor;
    return new Promise((resolve, reject) => {
      const timeOut = (): void => {
        attempt.timeOut(stopReasons.timeout(timeoutMs));
        this.#supervisor.overdue ??= new OverdueHandlers(runtime);
        this.#supervisor.overdue.add(attempt.record, ended);
        if (holdAfterTimeout === false) {
          reject(attempt.timeout);
        } else if (holdAfterTimeout === undefined) {
          this.#limitHold(ended, () => reject(stopReasons.hung(timeoutMs, HOLD_MS)));
        }
      };
      const timer = runtime.clock.setTimer(timeoutMs, timeOut, { keepsAlive: true });
      const end = (settle: (outcome: unknown) => void, outcome: unknown): void => {
        timer.cancel();
        if (attempt.timeout === undefined) {
          settle(outcome);
        } else {
          reject(attempt.timeout);
        }
      };
      const ended = new Promise((returned) => returned(callHandler(handler, attempt))).then(
        (value) => end(resolve, value),
        (error: unknown) => end(reject, error),
      );
    });
  }

  /** The timer keeps no process alive whose `close` has given the handler up. */
  #limitHold(ended: Promise<void>, onOver: () => void): void {
    const { abandoned, runtime } = this.#supervisor;
    const timer = runtime.clock.setTimer(HOLD_MS, onOver, { keepsAlive: true });
    const stopListening = onAbort(abandoned, () => timer.cancel());
    void ended.then(() => {
      timer.cancel();
      stopListening();
    });
  }
}

/**
 * A query builder's `then` starts its query, so it is called once, and in the handler's context.
 * Do not rename: `stackOf` cuts stack traces at this function.
 */
function callHandler(
  handler: HandlerCallsOptions["handler"],
  { context, list, record }: Attempt,
): unknown {
  // A handler may empty its list, and a retry needs all of it.
  const result =
    list === undefined
      ? (handler as RecordHandler)(record, context)
      : (handler as ListHandler)(list.slice(), context);
  return isThenable(result) ? Promise.resolve(result) : result;
}
