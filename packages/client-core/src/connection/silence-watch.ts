// Watches the requests of one connection with a single timer, and reports two conditions:
//
//   silent  A response is overdue, and no other message has come meanwhile.
//   quiet   Only long polls have waited for a while, so a frozen node would go unnoticed.

import type { Clock, Timer } from "@millrace/runtime";
import type { PendingRequest } from "./pending-request.js";

/** Silence for this long while a response is due is reported; then again and again. */
export const SILENCE_MS = 1_000;
export const SILENCE_AGAIN_MS = 500;
/** A long poll can hide a frozen node for this long. */
const QUIET_MS = 3_000;
/** The same for the poll of an idle consumer or worker. */
export const IDLE_QUIET_MS = 2_000;
/** After a quiet time, a response that is due is checked this often. */
const QUIET_CHECK_MS = 100;

export interface WatchedConnection {
  /** The requests in flight. */
  requests(): PendingRequest[];
  /** The monotonic time of the last message from the node. */
  lastMessageAtMs(): number;
  /** The monotonic time of the last message in either direction. */
  lastUseAtMs(): number;
  onSilent(): void;
  onQuiet(): void;
}

export class SilenceWatch {
  readonly #clock: Clock;
  readonly #connection: WatchedConnection;
  #timer: Timer | undefined;
  #checkAtMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, connection: WatchedConnection) {
    this.#clock = clock;
    this.#connection = connection;
  }

  /** The monotonic time from which the node owes a message; infinite without a request. */
  get dueAtMs(): number {
    return Math.max(this.#firstDueAtMs, this.#connection.lastMessageAtMs());
  }

  get isSilent(): boolean {
    return this.dueAtMs <= this.#clock.monotonicMs() - SILENCE_MS;
  }

  get isQuiet(): boolean {
    const nowMs = this.#clock.monotonicMs();
    const isAwaited = this.#connection.requests().some(({ isSettled }) => !isSettled);
    return isAwaited && this.#quietAtMs <= nowMs && nowMs < this.#firstDueAtMs;
  }

  get hasIdlePoll(): boolean {
    return this.#connection.requests().some(({ isIdlePoll }) => isIdlePoll);
  }

  /** Makes sure that the next check comes after this delay at the latest. */
  checkWithin(delayMs: number, nowMs: number): void {
    if (nowMs + delayMs < this.#checkAtMs) {
      this.#timer?.cancel();
      this.#checkAtMs = nowMs + delayMs;
      this.#timer = this.#clock.setTimer(delayMs, this.#check);
    }
  }

  close(): void {
    this.#checkAtMs = Number.NEGATIVE_INFINITY;
    this.#timer?.cancel();
  }

  get #firstDueAtMs(): number {
    return this.#connection
      .requests()
      .reduce((first, { dueAtMs }) => Math.min(first, dueAtMs), Number.POSITIVE_INFINITY);
  }

  get #quietAtMs(): number {
    // Timers count whole milliseconds, so one may fire a fraction early.
    const sinceMs = Math.floor(this.#connection.lastUseAtMs());
    return sinceMs + (this.hasIdlePoll ? IDLE_QUIET_MS : QUIET_MS);
  }

  readonly #check = (): void => {
    const nowMs = this.#clock.monotonicMs();
    const untilDueMs = this.#firstDueAtMs - nowMs;
    this.#timer = undefined;
    this.#checkAtMs = Number.POSITIVE_INFINITY;
    if (untilDueMs === Number.POSITIVE_INFINITY) {
      return;
    }
    if (this.isSilent) {
      this.checkWithin(SILENCE_AGAIN_MS, nowMs);
      this.#connection.onSilent();
    } else if (untilDueMs <= 0) {
      const hasBeenQuiet = nowMs - this.#connection.lastMessageAtMs() >= IDLE_QUIET_MS;
      this.checkWithin(hasBeenQuiet ? QUIET_CHECK_MS : SILENCE_MS, nowMs);
    } else {
      const quietAtMs = this.#quietAtMs;
      const untilQuietMs = quietAtMs > nowMs ? quietAtMs - nowMs : Number.POSITIVE_INFINITY;
      this.checkWithin(Math.ceil(Math.min(untilQuietMs, untilDueMs + SILENCE_MS)), nowMs);
      if (this.isQuiet) {
        this.#connection.onQuiet();
      }
    }
  };
}
