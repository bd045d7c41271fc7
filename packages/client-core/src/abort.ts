// Abort signals without the platform's `AbortController`: making one, listening to one, waiting
// under one. Every listener that is added here is removed again when the wait is over.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { YoungSet } from "@millrace/runtime";

const nothing = (): void => {};

class Signal implements AbortSignalLike {
  aborted = false;
  reason: unknown;
  #listeners: YoungSet<() => void> | undefined;

  get listenerCount(): number {
    return this.#listeners?.size ?? 0;
  }

  addEventListener(_type: "abort", listener: () => void): void {
    this.#listeners ??= new YoungSet();
    this.#listeners.add(listener);
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners?.delete(listener);
  }

  static abort(signal: Signal, reason: unknown): void {
    const listeners = signal.#listeners ?? [];
    signal.aborted = true;
    signal.reason = reason;
    signal.#listeners = undefined;
    for (const listener of listeners) {
      listener();
    }
  }
}

/** The side that aborts; the counterpart of `AbortController`. */
export class AbortSource {
  readonly #signal = new Signal();

  get signal(): AbortSignalLike {
    return this.#signal;
  }

  /** How many listen; for tests that look for leaks. */
  get listenerCount(): number {
    return this.#signal.listenerCount;
  }

  /** Only the first call counts. */
  abort(reason: unknown): void {
    if (!this.#signal.aborted) {
      Signal.abort(this.#signal, reason);
    }
  }
}

interface Listening {
  readonly listeners: Set<() => void>;
  stop(): void;
}

/**
 * One listener for all waits under a user's signal: Node warns of a leak when it has more than ten,
 * and a program has one for SIGTERM.
 */
const listening = new WeakMap<AbortSignalLike, Listening>();

function listenTo(signal: AbortSignalLike): Listening {
  const listeners = new Set<() => void>();
  const tellAll = (): void => {
    listening.delete(signal);
    for (const listener of [...listeners]) {
      listener();
    }
  };
  signal.addEventListener("abort", tellAll, { once: true });
  const stop = (): void => {
    listening.delete(signal);
    signal.removeEventListener("abort", tellAll);
  };
  const begun = { listeners, stop };
  listening.set(signal, begun);
  return begun;
}

/**
 * Calls `listener` once when `signal` aborts; not at all when it has already. Returns how to stop
 * listening.
 */
export function onAbort(signal: AbortSignalLike | undefined, listener: () => void): () => void {
  if (signal === undefined || signal.aborted) {
    return nothing;
  }
  if (signal instanceof Signal) {
    signal.addEventListener("abort", listener);
    return () => signal.removeEventListener("abort", listener);
  }
  const { listeners, stop } = listening.get(signal) ?? listenTo(signal);
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) {
      stop();
    }
  };
}

/** Returns the error of an aborted wait: `ABORTED`, with the signal's reason as its cause. */
export function abortedError(signal: AbortSignalLike): MillraceError {
  return isMillraceError(signal.reason)
    ? signal.reason
    : new MillraceError("ABORTED", undefined, { cause: signal.reason });
}

/** @throws MillraceError `ABORTED` */
export function throwIfAborted(signal: AbortSignalLike | undefined): void {
  if (signal?.aborted) {
    throw abortedError(signal);
  }
}

/**
 * Waits for a promise that others share: when `signal` aborts only this wait ends.
 * @throws MillraceError `ABORTED`
 */
export function underSignal<T>(
  promise: Promise<T>,
  signal: AbortSignalLike | undefined,
): Promise<T> {
  if (signal === undefined) {
    return promise;
  }
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      promise.catch(nothing);
      reject(abortedError(signal));
      return;
    }
    const stopListening = onAbort(signal, () => reject(abortedError(signal)));
    promise.then(resolve, reject).finally(stopListening).catch(nothing);
  });
}

/** A signal that aborts as soon as one of `signals` does. `unlink` when the wait is over. */
export function linkSignals(signals: readonly (AbortSignalLike | undefined)[]): {
  readonly signal: AbortSignalLike;
  readonly unlink: () => void;
} {
  const source = new AbortSource();
  const stops: (() => void)[] = [];
  for (const signal of signals) {
    if (signal?.aborted) {
      source.abort(signal.reason);
    }
    stops.push(onAbort(signal, () => source.abort(signal?.reason)));
  }
  return {
    signal: source.signal,
    unlink: () => {
      for (const stop of stops) {
        stop();
      }
    },
  };
}
