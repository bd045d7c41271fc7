// A user's process in the simulation. Its code can compute: time passes, and no timer or socket gets
// a turn meanwhile.

import {
  type AbortSignalLike,
  type ClientRuntime,
  type Clock,
  type Logger,
  silentLogger,
} from "@millrace/runtime";
import type { SimNode } from "@millrace/simulation";

export class UserProcess {
  readonly machine: SimNode;
  readonly runtime: ClientRuntime;
  /** The messages that the SDK has logged at the default level, which includes `info`. */
  readonly warnings: string[] = [];
  /** The longest time for which the process has computed without a turn of its event loop. */
  longestStallMs = 0;
  readonly #clock: Clock;
  #busyUntilMs = 0;

  constructor(machine: SimNode, extras: Partial<ClientRuntime> = {}) {
    const warn = (_: object, message: string): void => void this.warnings.push(message);
    const logger: Logger = { ...silentLogger, info: warn, warn, error: warn, child: () => logger };
    const runtime = machine.runtime({ logger });
    const { clock } = runtime;
    this.machine = machine;
    this.#clock = clock;
    this.runtime = {
      ...runtime,
      ...extras,
      clock: {
        nowMs: () => clock.nowMs() + Math.floor(this.#aheadMs),
        monotonicMs: () => clock.monotonicMs() + this.#aheadMs,
        setTimer: (delayMs, callback) => clock.setTimer(delayMs + this.#aheadMs, callback),
        sleep: (delayMs, signal) => clock.sleep(delayMs + this.#aheadMs, signal),
        defer: (callback) => clock.defer(callback),
      },
    };
  }

  get nowMs(): number {
    return this.runtime.clock.monotonicMs();
  }

  /** Virtual time stands still within a task, so the process's clock runs ahead, and then it pauses. */
  compute(durationMs: number): void {
    this.#busyUntilMs = this.nowMs + durationMs;
    this.longestStallMs = Math.max(this.longestStallMs, this.#aheadMs);
    this.machine.pause(this.#aheadMs);
  }

  sleep(durationMs: number, signal?: AbortSignalLike): Promise<void> {
    return this.runtime.clock.sleep(durationMs, signal);
  }

  get #aheadMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#clock.monotonicMs());
  }
}
