// Repeats cluster operations through an outage of any length.

import { abortedError, retryLog } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime";

/**
 * Decides by the code, because a call that has given up marks its own error as final. The errors of
 * a state store are never transient. An unknown topic id is, because a broker may lag behind the
 * creation of a topic; the next attempt reports a deleted topic by its name.
 */
const isTransient = (error: unknown): boolean =>
  isMillraceError(error) &&
  error.details["store"] === undefined &&
  error.code !== "UNKNOWN_TOPIC_OR_PARTITION" &&
  (error.retriable || error.code === "UNKNOWN_TOPIC_ID" || new MillraceError(error.code).retriable);

/** @throws the first error that is not transient; MillraceError `ABORTED` */
export async function persist<T>(
  runtime: ClientRuntime,
  { operation, signal }: { readonly operation: string; readonly signal: AbortSignalLike },
  attempt: () => Promise<T>,
): Promise<T> {
  const report = retryLog(runtime, { operation });
  try {
    return await retry({ clock: runtime.clock, report, signal, isRetriable: isTransient }, attempt);
  } catch (error) {
    throw signal.aborted && error === signal.reason ? abortedError(signal) : error;
  }
}
