// Repeats cluster operations through an outage of any length.

import { throwIfAborted } from "@millrace/client-core";
import { describeError } from "@millrace/client-core/internal";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";

const PAUSE_MS = 200;
const ATTEMPTS_PER_WARNING = 50;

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
  { clock, logger }: ClientRuntime,
  { operation, signal }: { readonly operation: string; readonly signal: AbortSignalLike },
  attempt: () => Promise<T>,
): Promise<T> {
  for (let count = 0; ; count++) {
    throwIfAborted(signal);
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error)) {
        throw error;
      }
      if (count % ATTEMPTS_PER_WARNING === 0) {
        logger.warn({ error: describeError(error) }, `${operation} failed; retrying`);
      }
      await clock.sleep(PAUSE_MS, signal).catch(() => undefined);
    }
  }
}
