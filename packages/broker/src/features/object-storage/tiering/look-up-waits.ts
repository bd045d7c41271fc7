// A circuit breaker for the look-ups of keys in the object store. A waiting request holds a credit of
// its connection. So while the store fails or hangs, look-ups fail at once, and their clients repeat
// them. Their downloads go on, and the first one that succeeds lets look-ups wait again.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { WholeSlice } from "../../../partitions/whole-log.js";
import { within } from "../../../util/within.js";

const LOOKUP_TIMEOUT_MS = 1_000;
/** A slow store gets more time, because a read that always starts again might never end. */
const SLOW_TIMEOUT_MS_MAX = 8_000;
const SLOW_PERIOD_MS = 60_000;
/** A look-up stays in memory until its download ends, even if its request has ended. */
const RUNNING_MAX = 256;

const pending = (): MillraceError =>
  new MillraceError(
    "KEY_PENDING",
    "the leader waits for the object store, which has the key's records",
  );

export class LookUpWaits {
  readonly #clock: Clock;
  readonly #running = new Map<string, Promise<WholeSlice>>();
  #failure: { readonly error: MillraceError; readonly atMs: number } | undefined;
  /** Twice the duration of the slowest recent look-up. */
  #slow = { timeoutMs: LOOKUP_TIMEOUT_MS, untilMs: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  noteDownloaded(): void {
    this.#failure = undefined;
  }

  /**
   * Callers with the same key share one look-up, so its slice must need no release.
   * @throws MillraceError `KEY_PENDING`, and the look-up's errors
   */
  async run(key: string, lookUp: () => Promise<WholeSlice>): Promise<WholeSlice> {
    const isRecent = this.#clock.monotonicMs() - (this.#failure?.atMs ?? 0) < LOOKUP_TIMEOUT_MS;
    if (!isRecent && this.#running.size === 0) {
      this.#failure = undefined;
    }
    const running = this.#running.get(key) ?? this.#start(key, lookUp);
    const known = this.#failure?.error;
    try {
      // A result from memory arrives before any timer.
      return await within(this.#clock, known === undefined ? this.#timeoutMs : 0, running);
    } catch (error) {
      const isLate = isMillraceError(error) && error.code === "REQUEST_TIMED_OUT";
      throw isLate ? (known ?? this.#noteFailed(pending())) : error;
    }
  }

  get #timeoutMs(): number {
    return this.#clock.monotonicMs() < this.#slow.untilMs
      ? this.#slow.timeoutMs
      : LOOKUP_TIMEOUT_MS;
  }

  #start(key: string, lookUp: () => Promise<WholeSlice>): Promise<WholeSlice> {
    if (this.#running.size >= RUNNING_MAX) {
      throw pending();
    }
    const startMs = this.#clock.monotonicMs();
    const running = lookUp().finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    running.then(
      () => this.#noteSucceeded(startMs),
      (error: unknown) => {
        if (isMillraceError(error) && error.code === "KAFKA_STORAGE_ERROR") {
          this.#noteFailed(error);
        }
      },
    );
    return running;
  }

  #noteSucceeded(startMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const timeoutMs = Math.min(2 * (nowMs - startMs), SLOW_TIMEOUT_MS_MAX);
    if (timeoutMs >= this.#timeoutMs) {
      this.#slow = { timeoutMs, untilMs: nowMs + SLOW_PERIOD_MS };
    }
  }

  #noteFailed(error: MillraceError): MillraceError {
    this.#failure = { error, atMs: this.#clock.monotonicMs() };
    return error;
  }
}
