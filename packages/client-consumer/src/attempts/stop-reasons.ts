// The reasons with which a handler's signal aborts. `details.event` tells them apart.

import { type ErrorName, isMillraceError, MillraceError } from "@millrace/protocol";

/** A chain of causes can be a circle. */
const CAUSES_MAX = 8;

type StopEvent = "close" | "lost" | "rebalance" | "removed" | "timeout";

const reason = (event: StopEvent, code: ErrorName, text?: string): MillraceError =>
  new MillraceError(code, text, { fatal: false, details: { event } });

export const stopReasons = {
  rebalance: (): MillraceError =>
    reason("rebalance", "ABORTED", "the partition goes to another member of the group"),
  partitionLost: (): MillraceError =>
    reason("lost", "ABORTED", "the partition belongs to another member of the group"),
  lockLost: (): MillraceError => reason("lost", "INVALID_RECORD_STATE"),
  jobRemoved: (): MillraceError => reason("removed", "JOB_REMOVED"),
  timeout: (timeoutMs: number): MillraceError =>
    reason(
      "timeout",
      "REQUEST_TIMED_OUT",
      `the handler took longer than timeoutMs: ${timeoutMs} ms`,
    ),
  hung: (timeoutMs: number, heldMs: number): MillraceError =>
    new MillraceError(
      "REQUEST_TIMED_OUT",
      `the handler still runs ${heldMs / 60_000} minutes after its timeoutMs of ${timeoutMs} ms, and only a restart of the process ends it; pass its signal to the calls that can hang`,
      { fatal: false, details: { event: "timeout", isStillRunning: true } },
    ),
  consumerClosing: (): MillraceError =>
    reason(
      "close",
      "ABORTED",
      "the consumer is closing; close({ timeoutMs }) gives handlers more time",
    ),
  consumerClosed: (): MillraceError =>
    reason("close", "ABORTED", "the consumer is closing, and the handler's time is over"),
  runEnded: (): MillraceError => reason("close", "ABORTED", "the run has ended"),
  workerClosed: (): MillraceError =>
    reason("close", "INVALID_RECORD_STATE", "the worker is closing, and the job's time is over"),
  cutOff: (): MillraceError =>
    reason("close", "CLOSED", "the client closed before this reader had come to its end"),
  unfinished: (): MillraceError =>
    reason("close", "CLOSED", "the consumer closed before it had read up to until"),
  /** Ends a handler's wait for a job that this client will not run any more. */
  awaitedWorkerClosed: (queue: string): MillraceError =>
    reason("close", "CLOSED", `the worker of queue ${queue} closed before the job had ended`),
};

/** Returns whether the attempt has failed although its handler has not returned. */
export const isHung = (error: unknown): boolean =>
  isMillraceError(error) && error.details["isStillRunning"] === true;

/** Returns whether a `close` has caused the error. A handler may have wrapped it in its own. */
export function isCausedByClose(error: unknown): boolean {
  let cause = error;
  for (let depth = 0; cause !== undefined && depth < CAUSES_MAX; depth++) {
    if (isMillraceError(cause) && (cause.code === "CLOSED" || cause.details["event"] === "close")) {
      return true;
    }
    cause = cause instanceof Error ? cause.cause : undefined;
  }
  return false;
}
