// The changes for one reader. A reader that falls behind gets only the latest change of each key,
// so its backlog never outgrows the keys.

import type { ReaderCloseOptions } from "@millrace/client-consumer";
import { Supervisor, type TimeSlicer } from "@millrace/client-consumer";
import { onAbort } from "@millrace/client-core";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";

export class ChangeFeed<Change> implements AsyncIterableIterator<Change> {
  readonly #pending = new Map<string, Change>();
  /** A live iterator, because a new one would first skip all deleted entries. */
  #cursor: Iterator<[string, Change]> | undefined;
  readonly #wakers: (() => void)[] = [];
  readonly #release: () => void;
  readonly #slicer: TimeSlicer;
  readonly #supervisor: Supervisor;
  #closed: Promise<void> | undefined;
  #hasLoop = false;
  #wasLeft = false;
  #onLoopEnded: (() => void) | undefined;
  #isEnded: boolean;
  #error: Error | undefined;

  constructor(
    signal: AbortSignalLike | undefined,
    { runtime, slicer }: { readonly runtime: ClientRuntime; readonly slicer: TimeSlicer },
    onEnd: () => void,
  ) {
    this.#supervisor = new Supervisor(runtime, { reader: this, isMember: false });
    this.#supervisor.work.beginReading("loop");
    this.#slicer = slicer;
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

  /** Ends the feed, and waits for its loop as `loopTimeoutMs` says. */
  close(options: ReaderCloseOptions): Promise<void> {
    this.#supervisor.closing.begin(options);
    this.#closed ??= this.#supervisor.awaitLoop(this.#finish());
    return this.#closed;
  }

  async #finish(): Promise<void> {
    if (this.#isEnded) {
      return;
    }
    this.end();
    if (this.#hasLoop) {
      await new Promise<void>((resolve) => {
        this.#onLoopEnded = resolve;
      });
    }
  }

  async next(): Promise<IteratorResult<Change>> {
    this.#hasLoop = true;
    this.#supervisor.work.endBody();
    while (this.#pending.size > 0 ? this.#slicer.isSpent() : !this.#isEnded) {
      await (this.#pending.size > 0 ? this.#slicer.next() : this.#news());
    }
    if (this.#pending.size > 0) {
      this.#cursor ??= this.#pending.entries();
      const [id, value] = this.#cursor.next().value as [string, Change];
      this.#pending.delete(id);
      this.#supervisor.work.beginBody();
      return { done: false, value };
    }
    this.#onLoopEnded?.();
    if (this.#error !== undefined) {
      throw this.#error;
    }
    if (!this.#wasLeft) {
      await this.#supervisor.work.confirmEnd({ isBounded: false });
    }
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<Change>> {
    this.#supervisor.work.endBody();
    this.#wasLeft = true;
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
