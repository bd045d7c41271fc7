// Guards for the functions that users pass to a client.

import type { ClientRuntime } from "@millrace/runtime";

/** A callback that takes longer than this is named in the log. */
export const SLOW_CALLBACK_WARNING_MS = 10_000;

/** Returns whether `await` would wait for this value. It need not be a native promise. */
export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as { readonly then?: unknown } | null | undefined)?.then === "function";

/**
 * Returns the result of a function that must be synchronous. A promise's rejection is handled here,
 * because it would otherwise end the process.
 * @throws TypeError with `complaint` as its message, if the result is a promise
 */
export function synchronous<T>(result: T | PromiseLike<unknown>, complaint: string): T {
  if (isThenable(result)) {
    Promise.resolve(result).catch(() => undefined);
    throw new TypeError(complaint);
  }
  return result;
}

export interface WatchedCallback {
  /** The name under which the user has passed it, such as `onAssigned`. */
  readonly name: string;
  /** What waits for it, as a clause: "the new partitions are not read". */
  readonly consequence: string;
}

export const slowCallback = ({ consequence, name }: WatchedCallback): string =>
  `${name} has not ended after ${SLOW_CALLBACK_WARNING_MS / 1000} s, and ${consequence} until it does`;

/** Awaits the result of a callback, and logs a warning that names the callback if that takes long. */
export async function watchCallback<T>(
  result: T | PromiseLike<T>,
  { clock, logger }: Pick<ClientRuntime, "clock" | "logger">,
  callback: WatchedCallback,
): Promise<T> {
  if (!isThenable(result)) {
    return result;
  }
  const timer = clock.setTimer(SLOW_CALLBACK_WARNING_MS, () =>
    logger.warn({ callback: callback.name }, slowCallback(callback)),
  );
  try {
    return await result;
  } finally {
    timer.cancel();
  }
}
