// One attempt after the other until one succeeds; the next also begins beside a silent one, as RFC
// 8305 has it for dialing. So a dead address or a frozen node costs a moment and not its whole
// timeout.

import type { AbortSignalLike, Clock, Timer } from "@millrace/runtime";
import { AbortSource, abortedError, linkSignals } from "../abort.js";

/** An attempt that has no response for this long gets a parallel one. */
export const NEXT_ATTEMPT_DELAY_MS = 1_000;

export type Attempt<T> = (signal: AbortSignalLike) => Promise<T>;

export interface InTurnOptions<T> {
  readonly clock: Pick<Clock, "setTimer">;
  /** Ends all of it. */
  readonly signal: AbortSignalLike;
  /** Gets what succeeded too late. */
  readonly discard?: (value: T) => void;
  /**
   * Returns further attempts, again and again while the last ones are silent. Their failures do not
   * count.
   */
  readonly spares?: () => readonly Attempt<T>[];
}

/** No attempt succeeded. */
export class AllFailed extends Error {
  /** In the order of failing; never empty, unless there was no attempt. */
  readonly errors: readonly unknown[];

  constructor(errors: readonly unknown[]) {
    super("every attempt failed");
    this.errors = errors;
  }
}

/**
 * The first success; the signal of all others aborts then.
 * @throws AllFailed
 */
export async function inTurn<T>(
  attempts: readonly Attempt<T>[],
  { clock, signal, discard = () => {}, spares }: InTurnOptions<T>,
): Promise<T> {
  const rest = [...attempts];
  const errors: unknown[] = [];
  const decided = new AbortSource();
  const linked = linkSignals([signal, decided.signal]);
  let timer: Timer | undefined;
  let isDecided = false;
  try {
    return await new Promise<T>((resolve, reject) => {
      let running = 0;
      const succeed = (value: T): void => {
        if (isDecided) {
          discard(value);
        } else {
          isDecided = true;
          resolve(value);
        }
      };
      const trySpares = (): void => {
        watchSilence();
        for (const spare of spares?.() ?? []) {
          spare(linked.signal).then(succeed, () => {});
        }
      };
      const watchSilence = (): void => {
        const onSilence = rest.length > 0 ? next : spares && trySpares;
        if (onSilence !== undefined && !linked.signal.aborted) {
          timer = clock.setTimer(NEXT_ATTEMPT_DELAY_MS, onSilence);
        }
      };
      const next = (): void => {
        timer?.cancel();
        const attempt = linked.signal.aborted ? undefined : rest.shift();
        if (attempt === undefined && running === 0) {
          reject(new AllFailed(signal.aborted ? [abortedError(signal)] : errors));
          return;
        }
        watchSilence();
        if (attempt !== undefined) {
          running++;
          attempt(linked.signal).then(succeed, (error: unknown) => {
            running--;
            errors.push(error);
            next();
          });
        }
      };
      next();
    });
  } finally {
    timer?.cancel();
    decided.abort(new Error("another attempt succeeded"));
    linked.unlink();
  }
}
