// Bounds the log reads behind the figures of queues. One scrape asks for every partition of every
// queue, so all requests of a node share a few places, and equal reads are made once.

import { MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

const READS_AT_ONCE = 4;

export class FigureReads {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #waitMs: number;
  /** The reads that wait or run, by key. */
  readonly #reads = new Map<string, Promise<unknown>>();
  /** Wakes the waiting reads, oldest first. */
  readonly #line = new Set<() => void>();
  #running = 0;

  /** @param waitMs a read that has waited longer for its place is not made */
  constructor(clock: Pick<Clock, "monotonicMs">, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /**
   * Returns the result of `read`, or of an unfinished read with the same key.
   * @throws MillraceError `REQUEST_TIMED_OUT`, or what `read` rejects with
   */
  get<T>(key: string, read: () => Promise<T>): Promise<T> {
    let result = this.#reads.get(key) as Promise<T> | undefined;
    if (result === undefined) {
      result = this.#inTurn(read).finally(() => this.#reads.delete(key));
      this.#reads.set(key, result);
    }
    return result;
  }

  async #inTurn<T>(read: () => Promise<T>): Promise<T> {
    const deadlineMs = this.#clock.monotonicMs() + this.#waitMs;
    if (this.#running < READS_AT_ONCE) {
      this.#running++;
    } else {
      await new Promise<void>((resolve) => this.#line.add(resolve));
    }
    try {
      if (this.#clock.monotonicMs() > deadlineMs) {
        throw new MillraceError("REQUEST_TIMED_OUT", "too many queues are described at once");
      }
      return await read();
    } finally {
      this.#passOn();
    }
  }

  #passOn(): void {
    const [next] = this.#line;
    if (next === undefined) {
      this.#running--;
    } else {
      this.#line.delete(next);
      next();
    }
  }
}
