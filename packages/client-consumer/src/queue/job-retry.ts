// The retry options of one job, which a defined queue's `retryFor` lays over the queue's own.

import { copyOptions, readOptions, refusal, synchronous, type Warn } from "@millrace/client-core";
import { NOT_SYNCHRONOUS } from "../processing/fate.js";
import { backoffProblem, type RetryConfig, retryTable } from "../processing/run-options.js";
import type { QueueRecord } from "./queue-record.js";

/** Returns what the user's function has returned for the job, unchecked. */
export type RetryChooser = (record: QueueRecord) => unknown;

const hints = { backoff: "write backoffMs", delay: "write backoffMs" };

function refuse(message: string): never {
  throw refusal(message);
}

/** @throws MillraceError if `chosen` is neither absent nor an object of valid options */
export function retryOfJob(
  ofQueue: RetryConfig | undefined,
  chosen: unknown,
  warn: Warn,
): RetryConfig | undefined {
  if (chosen === undefined || chosen === null) {
    return ofQueue;
  }
  if (typeof chosen !== "object") {
    refuse(`expected options such as { attempts: 3 }, got a ${typeof chosen}`);
  }
  const given = Object.entries(copyOptions(synchronous(chosen, NOT_SYNCHRONOUS)));
  const own = Object.fromEntries(given.filter(([, value]) => value !== undefined));
  const retry = readOptions({ ...ofQueue, ...own }, retryTable, hints, refuse);
  // No caller would hear of a refusal, and the queue's options may give the job fewer attempts.
  const warning = backoffProblem(retry);
  if (warning !== undefined) {
    warn(warning, "the options apply as they are");
  }
  return retry;
}
