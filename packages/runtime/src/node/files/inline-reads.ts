// Decides whether a small read happens in the event loop. From the page cache it takes microseconds,
// and a trip through the thread pool costs many times as much. But Node cannot tell what is cached.
// So the pool takes over for a while when reads have waited for the disk.

const BYTES_MAX = 128 * 1024;
/** One turn of the event loop has at most this many, so that a long search lets other work run. */
const READS_PER_TURN = 128;
const BLOCKED_MS = 0.2;
/** Blocked reads may take this long in each period. A garbage collection looks like one too. */
const BLOCKED_MS_PER_PERIOD_MAX = 10;
const PERIOD_MS = 500;
/** The pool takes over for this multiple of the blocked time. */
const POOL_TIMES = 50;
const POOL_MS_MAX = 5_000;

export class InlineReads {
  readonly #nowMs: () => number;
  readonly #blockedMsMax: number;
  #inTurn = 0;
  #poolUntilMs = Number.NEGATIVE_INFINITY;
  #period = { blockedMs: 0, endMs: Number.NEGATIVE_INFINITY };

  constructor(nowMs: () => number, blockedMsMax: number = BLOCKED_MS_PER_PERIOD_MAX) {
    this.#nowMs = nowMs;
    this.#blockedMsMax = blockedMsMax;
  }

  /** Returns the result of `read`, or undefined if the pool must do it. */
  attempt<Result>(length: number, read: () => Result): Result | undefined {
    const startMs = this.#nowMs();
    if (length > BYTES_MAX || this.#inTurn === READS_PER_TURN || startMs < this.#poolUntilMs) {
      return undefined;
    }
    if (this.#inTurn++ === 0) {
      setImmediate(() => {
        this.#inTurn = 0;
      });
    }
    try {
      return read();
    } finally {
      this.#note(startMs, this.#nowMs());
    }
  }

  #note(startMs: number, endMs: number): void {
    if (endMs - startMs < BLOCKED_MS) {
      return;
    }
    if (startMs >= this.#period.endMs) {
      this.#period = { blockedMs: 0, endMs: startMs + PERIOD_MS };
    }
    this.#period.blockedMs += endMs - startMs;
    if (this.#period.blockedMs >= this.#blockedMsMax) {
      this.#poolUntilMs = endMs + Math.min(this.#period.blockedMs * POOL_TIMES, POOL_MS_MAX);
    }
  }
}
