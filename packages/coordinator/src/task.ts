// One pending command, submitted by a caller, a timer, or the shard itself.

import type { MillraceError } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import type { Host } from "./host.js";
import type { Decision, Moment } from "./state-machine.js";

/** A command of another machine, decided and written together with the one that brings it. */
export interface Companion {
  readonly host: Host<Task>;
  readonly decide: (at: Moment) => Decision<unknown, unknown, unknown>;
}

export interface TaskOptions {
  readonly host: Host<Task>;
  readonly commandId: number;
  /** By the monotonic clock. */
  readonly submittedMs: number;
  /** The timer that submitted the command. It is gone once the command has taken effect. */
  readonly timer?: string | undefined;
  readonly decide: (at: Moment) => Decision<unknown, unknown, unknown>;
  readonly companion?: Companion | undefined;
  readonly onAnswer?: (answer: unknown) => void;
  readonly onRefusal: (error: MillraceError) => void;
}

export class Task {
  readonly host: Host<Task>;
  readonly commandId: number;
  readonly submittedMs: number;
  readonly timer: string | undefined;
  readonly decide: (at: Moment) => Decision<unknown, unknown, unknown>;
  readonly companion: Companion | undefined;
  /** While the command waits for a change. */
  wait: { readonly change: string; readonly alarm: Timer } | undefined;
  /** `untilMs` has come: a decision that waits any longer is refused. */
  isTimeUp = false;
  readonly #options: TaskOptions;
  #isSettled = false;

  constructor(options: TaskOptions) {
    this.#options = options;
    this.host = options.host;
    this.commandId = options.commandId;
    this.submittedMs = options.submittedMs;
    this.timer = options.timer;
    this.decide = options.decide;
    this.companion = options.companion;
  }

  get isSettled(): boolean {
    return this.#isSettled;
  }

  answer(answer: unknown): void {
    if (!this.#isSettled) {
      this.#isSettled = true;
      this.#options.onAnswer?.(answer);
    }
  }

  refuse(error: MillraceError): void {
    if (!this.#isSettled) {
      this.#isSettled = true;
      this.#options.onRefusal(error);
    }
  }
}
