// Those who wait for something to change, and look again when it may have.

import type { Clock } from "@millrace/runtime";

export class Waiters {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #waiting = new Set<() => void>();

  constructor(clock: Pick<Clock, "setTimer">) {
    this.#clock = clock;
  }

  /** Resolves at the next `wake`, or after `timeoutMs`. */
  wait(timeoutMs?: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer?.cancel();
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = timeoutMs === undefined ? undefined : this.#clock.setTimer(timeoutMs, wake);
      this.#waiting.add(wake);
    });
  }

  wake(): void {
    for (const wake of [...this.#waiting]) {
      wake();
    }
  }
}
