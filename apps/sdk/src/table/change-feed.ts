// The changes for one reader. A reader that falls behind gets only the latest change of each key,
// so its backlog never outgrows the keys.

import type { Turns } from "@millrace/client-consumer/internal";
import { onAbort } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";

export class ChangeFeed<Change> implements AsyncIterableIterator<Change> {
  readonly #pending = new Map<string, Change>();
  /** A live iterator, because a new one would first skip all deleted entries. */
  #cursor: Iterator<[string, Change]> | undefined;
  readonly #wakers: (() => void)[] = [];
  readonly #release: () => void;
  readonly #turns: Turns;
  #hasLoop = false;
  #onLoopEnded: (() => void) | undefined;
  #isEnded: boolean;
  #error: Error | undefined;

  constructor(signal: AbortSignalLike | undefined, turns: Turns, onEnd: () => void) {
    this.#turns = turns;
    const stopListening = onAbort(signal, () => void this.return());
    this.#isEnded = signal?.aborted === true;
    this.#release = () => {
      stopListening();
      onEnd();
    };
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  add(id: string, change: Change): void {
    this.#pending.delete(id);
    this.#pending.set(id, change);
    this.#wake();
  }

  /** Ends the feed behind its pending changes; with an error, the loop throws it. */
  end(error?: Error): void {
    this.#isEnded = true;
    this.#error = error;
    this.#release();
    this.#wake();
  }

  /** Ends the feed. Returns a promise for the end of its loop, or undefined if none has begun. */
  finish(): Promise<void> | undefined {
    this.end();
    return this.#hasLoop
      ? new Promise((resolve) => {
          this.#onLoopEnded = resolve;
        })
      : undefined;
  }

  async next(): Promise<IteratorResult<Change>> {
    this.#hasLoop = true;
    while (this.#pending.size > 0 ? this.#turns.isSpent() : !this.#isEnded) {
      await (this.#pending.size > 0 ? this.#turns.next() : this.#news());
    }
    if (this.#pending.size > 0) {
      this.#cursor ??= this.#pending.entries();
      const [id, value] = this.#cursor.next().value as [string, Change];
      this.#pending.delete(id);
      return { done: false, value };
    }
    this.#onLoopEnded?.();
    if (this.#error !== undefined) {
      throw this.#error;
    }
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<Change>> {
    this.#pending.clear();
    this.end();
    this.#onLoopEnded?.();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #news(): Promise<void> {
    return new Promise((resolve) => this.#wakers.push(resolve));
  }

  #wake(): void {
    for (const wake of this.#wakers.splice(0)) {
      wake();
    }
  }
}
