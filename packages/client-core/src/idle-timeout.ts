// The SDK's own timeouts are idle timeouts: progress starts them again, and they stand still while
// the process is frozen. A timeout that the user has set is a deadline instead.

import type { Clock, Timer, TimerOptions } from "@millrace/runtime";

/** A timer that is later than this shows that the process was frozen, or its event loop blocked. */
export const FROZEN_FROM_MS = 1_000;
/** Time is counted in steps, and a freeze of any length uses up one. */
const STEP_MS = 1_000;

const CHOSEN_BY_SDK = Symbol.for("millrace.idleTimeouts");

/** Marks options whose timeouts the SDK has chosen, for a producer of its own. */
export const withIdleTimeouts = <Options extends object>(options: Options): Options => ({
  ...options,
  [CHOSEN_BY_SDK]: true,
});

/** Returns whether the user has left this timeout to the SDK. */
export const isIdleTimeout = <Options extends object>(
  options: Options,
  name: keyof Options,
): boolean => options[name] === undefined || CHOSEN_BY_SDK in options;

export interface IdleTimerOptions extends TimerOptions {
  /** The first part of the timeout, in which nothing is expected. It needs only one step. */
  readonly firstStepMs?: number;
}

export class IdleTimer implements Timer {
  readonly #clock: Pick<Clock, "monotonicMs" | "setTimer">;
  readonly #timeoutMs: number;
  readonly #onEnd: (() => void) | undefined;
  readonly #options: TimerOptions | undefined;
  /** The time that is left after the current step. */
  #afterStepMs = 0;
  #stepEndMs = 0;
  #step: Timer | undefined;
  #wasFrozen = false;
  #hasExtraStep = true;

  constructor(
    clock: Pick<Clock, "monotonicMs" | "setTimer">,
    timeoutMs: number,
    onEnd?: () => void,
    options?: IdleTimerOptions,
  ) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#onEnd = onEnd;
    this.#options = options;
    this.#countDown(timeoutMs, options?.firstStepMs);
  }

  get remainingMs(): number {
    return this.#afterStepMs + Math.max(0, this.#stepEndMs - this.#clock.monotonicMs());
  }

  /** Whether the process has been frozen since the timer was made. */
  get wasFrozen(): boolean {
    return this.#wasFrozen;
  }

  /** Gives the whole time again, unless the timer has ended. */
  restart(): void {
    if (this.#step !== undefined) {
      this.#step.cancel();
      this.#countDown(this.#timeoutMs);
    }
  }

  cancel(): void {
    this.#step?.cancel();
    this.#step = undefined;
  }

  #countDown(leftMs: number, stepMsMax: number = STEP_MS): void {
    const stepMs = Math.min(leftMs, stepMsMax);
    this.#afterStepMs = leftMs - stepMs;
    this.#stepEndMs = this.#clock.monotonicMs() + stepMs;
    this.#step = this.#clock.setTimer(stepMs, () => this.#onStep(), this.#options);
  }

  #onStep(): void {
    const isLate = this.#clock.monotonicMs() - this.#stepEndMs > FROZEN_FROM_MS;
    this.#wasFrozen ||= isLate;
    if (this.#afterStepMs > 0) {
      this.#countDown(this.#afterStepMs);
    } else if (isLate && this.#hasExtraStep) {
      // Timers fire before the input is read. Only once, because a hidden tab's are always late.
      this.#hasExtraStep = false;
      this.#countDown(STEP_MS);
    } else {
      this.#step = undefined;
      this.#onEnd?.();
    }
  }
}
