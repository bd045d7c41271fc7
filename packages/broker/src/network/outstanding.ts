// The requests in flight on one connection, and their bytes. Counts them against the connection's
// credits and the broker's budget, and stops reading from the socket while one of them is exceeded.

import type { AcceptedConnection } from "@millrace/runtime";
import type { ByteBudget } from "./byte-budget.js";

export interface OutstandingOptions {
  readonly connection: Pick<AcceptedConnection, "pauseReading" | "resumeReading">;
  /** Ends of long polls. */
  readonly waits: ReadonlySet<() => void>;
  readonly budget: ByteBudget;
  readonly maxRequests: number;
  readonly maxBytes: number;
  /** Returns whether received requests are waiting, so that reading must pause too. */
  readonly isStuck: () => boolean;
}

export class Outstanding {
  readonly #options: OutstandingOptions;
  #budget: ByteBudget;
  #requests = 0;
  #bytes = 0;
  #isPaused = false;
  #isClosed = false;
  #leaveBudget: (() => void) | undefined;
  readonly #idleCallbacks: (() => void)[] = [];

  constructor(options: OutstandingOptions) {
    this.#options = options;
    this.#budget = options.budget;
  }

  get requests(): number {
    return this.#requests;
  }

  /** A request came. False: it does not fit into the broker's budget; it counts nevertheless. */
  add(bytes: number): boolean {
    this.#requests += 1;
    this.#bytes += bytes;
    const { maxRequests, waits } = this.#options;
    // Nothing is read from the client until some have their responses, not even that it has gone.
    for (const end of this.#requests > maxRequests ? [...waits] : []) {
      end();
    }
    return this.#budget.count(bytes);
  }

  /** A request that is still unanswered holds less. */
  free(bytes: number): void {
    this.#bytes -= bytes;
    this.#budget.count(-bytes);
  }

  /** A request was served, or never will be; its bytes were freed. */
  remove(): void {
    this.#requests -= 1;
    if (this.#requests === 0 && this.#idleCallbacks.length > 0) {
      for (const resolve of this.#idleCallbacks.splice(0)) {
        resolve();
      }
    }
    this.adjustReading();
  }

  /** From now on another budget counts. */
  moveTo(budget: ByteBudget): void {
    this.#budget.count(-this.#bytes);
    budget.count(this.#bytes);
    this.#leaveBudget?.();
    this.#leaveBudget = undefined;
    this.#budget = budget;
  }

  /** Reads from the client only while it keeps its credits and the broker has room. */
  adjustReading(): void {
    if (this.#isClosed) {
      return;
    }
    const budget = this.#budget;
    const { connection, maxRequests, maxBytes, isStuck } = this.#options;
    const mustWait =
      this.#requests > maxRequests || this.#bytes > maxBytes || isStuck() || budget.isTight;
    if (budget.isTight && this.#leaveBudget === undefined) {
      this.#leaveBudget = budget.whenRoom(() => {
        this.#leaveBudget = undefined;
        this.adjustReading();
      });
    }
    if (mustWait === this.#isPaused) {
      return;
    }
    this.#isPaused = mustWait;
    if (mustWait) {
      connection.pauseReading();
    } else {
      connection.resumeReading();
    }
  }

  /** Resolves when nothing is outstanding any more. */
  whenIdle(): Promise<void> {
    return this.#requests === 0
      ? Promise.resolve()
      : new Promise((resolve) => this.#idleCallbacks.push(resolve));
  }

  /** The connection is gone; what it holds is still to be freed. */
  close(): void {
    this.#isClosed = true;
    this.#leaveBudget?.();
  }
}
