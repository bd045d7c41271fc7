// Reads the options of every `close`, and keeps the deadlines of one that is under way.
//
//   the call                  aborts handlers' signals   waits for them until
//   ------------------------  -------------------------  ----------------------------
//   client.close()            after 30 s                 3 s later
//   consumer.close()          as in a rebalance          they end
//   close({ timeoutMs })      after `timeoutMs`          that same moment
//   close({ abortAfterMs })   after `abortAfterMs`       the moment of the rows above
//
// The options of a further call can bring these moments forward. Its defaults change nothing.

import type { Clock, Timer, TimerOptions } from "@millrace/runtime";
import { numberFrom, optional } from "../options/option-rules.js";
import { readOptions } from "../options/options.js";
import { checkNames, type Warn } from "../options/unknown-options.js";
import { type Duration, duration, millisecondsOf } from "./duration-rule.js";

/**
 * The default time for a handler in a rebalance, for a loop's body at `close`, and for a reaction to
 * an abort. With the last commit, it fits into the ten seconds that a stopping container has.
 */
export const GRACE_MS = 3_000;
const CLOSE_TIMEOUT_MS = 30_000;
const NEVER = Number.POSITIVE_INFINITY;

export interface CloseLimits {
  readonly timeoutMs?: Duration | undefined;
  readonly abortAfterMs?: Duration | undefined;
  readonly loopTimeoutMs?: Duration | undefined;
}

/** The limits in milliseconds. */
type ReadLimits = { readonly [Name in keyof CloseLimits]: number | undefined };

/** A reader is a consumer, a worker or a table. It has no default timeout. */
type Kind = "client" | "reader" | "transactions" | "writer";

export const closeLimit = optional(duration(numberFrom(0, 0x7fffffff)));
const writerOptions = { timeoutMs: closeLimit };
const clientOptions = { ...writerOptions, abortAfterMs: closeLimit, loopTimeoutMs: closeLimit };

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readCloseOptions(options: CloseLimits, kind: Kind, warn?: Warn): ReadLimits {
  if (kind === "client" || kind === "writer") {
    return readOptions(options, kind === "client" ? clientOptions : writerOptions, {}, warn);
  }
  if (options === null) {
    return {};
  }
  if (warn !== undefined) {
    checkNames(options, Object.keys(clientOptions), warn);
  }
  // The other kinds take any number, such as `Infinity`, or the negative rest of a deadline.
  const timeoutMs = millisecondsOf(options.timeoutMs, "timeoutMs");
  return {
    timeoutMs: Number.isNaN(timeoutMs) ? 0 : timeoutMs,
    abortAfterMs: closeLimit(options.abortAfterMs, "abortAfterMs"),
    loopTimeoutMs: closeLimit(options.loopTimeoutMs, "loopTimeoutMs"),
  };
}

const defaultTimeoutMs = ({ abortAfterMs = 0 }: ReadLimits): number =>
  Math.max(CLOSE_TIMEOUT_MS, abortAfterMs);

/** Returns the options with which a reader closes as it would with its client. */
export function withClientDefaults(limits: CloseLimits): CloseLimits {
  if (limits.timeoutMs !== undefined) {
    return limits;
  }
  const abortAfterMs = closeLimit(limits.abortAfterMs, "abortAfterMs");
  return {
    abortAfterMs: abortAfterMs ?? CLOSE_TIMEOUT_MS,
    timeoutMs: defaultTimeoutMs({ abortAfterMs }) + GRACE_MS,
  };
}

/** Pass it as the options of a part's `close`, and that part follows its deadlines. */
export class Closing implements CloseLimits {
  readonly #clock: Pick<Clock, "monotonicMs" | "setTimer">;
  readonly #kind: Kind;
  readonly #warn: Warn | undefined;
  readonly #onShortened = new Set<() => void>();
  #hasBegun = false;
  #handlersMs: number | undefined;
  #loopTimeoutMs: number | undefined;
  /** The moments of `abortAfterMs`, of `timeoutMs` and of the default timeout, by the monotonic clock. */
  #abortAtMs = NEVER;
  #limitAtMs = NEVER;
  #defaultAtMs = NEVER;

  constructor(clock: Pick<Clock, "monotonicMs" | "setTimer">, kind: Kind, warn?: Warn) {
    this.#clock = clock;
    this.#kind = kind;
    this.#warn = warn;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** The time that is left; undefined without a limit. */
  get timeoutMs(): number | undefined {
    return this.#endAtMs === NEVER ? undefined : this.#msUntil(this.#endAtMs);
  }

  get loopTimeoutMs(): number | undefined {
    return this.#loopTimeoutMs;
  }

  /** The time that the first call has given to handlers; undefined if it has left that to their group. */
  get handlersMs(): number | undefined {
    return this.#handlersMs;
  }

  /**
   * Call it for each call of `close`.
   * @throws MillraceError `INVALID_CONFIG_VALUE`
   */
  begin(options: CloseLimits): this {
    const isFirst = !this.#hasBegun;
    const limits: ReadLimits =
      options instanceof Closing ? options : readCloseOptions(options, this.#kind, this.#warn);
    const { abortAfterMs = NEVER, loopTimeoutMs, timeoutMs = NEVER } = limits;
    const nowMs = this.#clock.monotonicMs();
    this.#hasBegun = true;
    if (isFirst) {
      this.#handlersMs = limits.timeoutMs ?? limits.abortAfterMs;
      this.#loopTimeoutMs = loopTimeoutMs ?? (this.#kind === "client" ? GRACE_MS : undefined);
      if (timeoutMs === NEVER && this.#kind !== "reader") {
        this.#defaultAtMs = nowMs + defaultTimeoutMs(limits);
      } else if (limits instanceof Closing) {
        this.#defaultAtMs = limits.#defaultAtMs;
      }
    }
    if (limits instanceof Closing) {
      const follow = (): void => this.#shorten(limits.#abortAtMs, limits.#limitAtMs);
      limits.#onShortened.add(follow);
      follow();
    } else {
      this.#shorten(nowMs + abortAfterMs, nowMs + timeoutMs);
    }
    return this;
  }

  /**
   * Resolves to true with `work`, or to false at the timeout, but not before `minMs` or after `maxMs`.
   * @throws what `work` throws within that time
   */
  wait(
    work: Promise<unknown>,
    { maxMs = NEVER, minMs = 0, ...timer }: TimerOptions & { minMs?: number; maxMs?: number } = {},
  ): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs();
    const untilMs = (): number => Math.min(Math.max(this.#endAtMs, nowMs + minMs), nowMs + maxMs);
    return this.#waitUntil(work, untilMs, timer);
  }

  /** Waits for handlers. If they need too long, it calls `abort`, and waits for their reaction. */
  async waitForHandlers(ended: Promise<unknown>, abort: () => void): Promise<void> {
    const giveUpAtMs = (): number => Math.min(this.#limitAtMs, this.#defaultAtMs + GRACE_MS);
    const abortAtMs = (): number => Math.min(this.#abortAtMs, this.#endAtMs);
    if (!(await this.#waitUntil(ended, abortAtMs)) && abortAtMs() < giveUpAtMs()) {
      abort();
      await this.#waitUntil(ended, giveUpAtMs);
    }
  }

  /** If handlers have left little of the default timeout, their last sends get the grace too. */
  extendForLastSends(): void {
    if (this.#msUntil(this.#defaultAtMs) < GRACE_MS) {
      this.#defaultAtMs += GRACE_MS;
    }
  }

  get #endAtMs(): number {
    return Math.min(this.#limitAtMs, this.#defaultAtMs);
  }

  #msUntil(atMs: number): number {
    return Math.max(0, Math.round(atMs - this.#clock.monotonicMs()));
  }

  #shorten(abortAtMs: number, limitAtMs: number): void {
    this.#abortAtMs = Math.min(this.#abortAtMs, abortAtMs);
    this.#limitAtMs = Math.min(this.#limitAtMs, limitAtMs);
    for (const listener of this.#onShortened) {
      listener();
    }
  }

  #waitUntil(
    work: Promise<unknown>,
    untilMs: () => number,
    options?: TimerOptions,
  ): Promise<boolean> {
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const stop = (): void => {
        timer?.cancel();
        this.#onShortened.delete(setTimer);
      };
      const expire = (): void => {
        stop();
        resolve(false);
      };
      const setTimer = (): void => {
        timer?.cancel();
        if (untilMs() !== NEVER) {
          timer = this.#clock.setTimer(this.#msUntil(untilMs()), expire, options);
        }
      };
      this.#onShortened.add(setTimer);
      setTimer();
      work.finally(stop).then(() => resolve(true), reject);
    });
  }
}
