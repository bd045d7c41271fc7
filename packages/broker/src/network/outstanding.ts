// The requests in flight on one connection, and their bytes. Counts them against the connection's
// credits and the broker's budget, and stops reading from the socket while one of them is exceeded.

import type { AcceptedConnection } from "@millrace/runtime";
import type { ByteBudget } from "../requests/byte-budget.js";

/** A request's message, from its arrival to its response. */
export interface Held {
  message: Uint8Array;
  /** The bytes that it counts against the budgets. */
  countedBytes: number;
  /** Returns the request's buffer for reuse. */
  releaseMessage: (() => void) | undefined;
}

const noBytes = new Uint8Array(0);

export interface OutstandingOptions {
  readonly connection: Pick<AcceptedConnection, "pauseReading" | "resumeReading">;
  /** Ends of long polls. */
  readonly waits: Iterable<() => void>;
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

  /** Counts a request as in flight, until `remove`. */
  add(): void {
    this.#requests += 1;
    const { maxRequests, waits } = this.#options;
    // Reading pauses beyond the limit, so a disconnect would go unnoticed during a long poll.
    if (this.#requests > maxRequests) {
      for (const end of [...waits]) {
        end();
      }
    }
  }

  /**
   * Counts a message's bytes, until `releaseRequest`. Returns false if they exceed the broker's
   * budget.
   */
  hold(bytes: number): boolean {
    this.#bytes += bytes;
    return this.#budget.count(bytes);
  }

  /** Releases the message. The request then counts at most `stillHeldBytes`. */
  releaseRequest(held: Held, stillHeldBytes: number): void {
    held.releaseMessage?.();
    held.message = noBytes;
    held.releaseMessage = undefined;
    const freedBytes = Math.max(0, held.countedBytes - stillHeldBytes);
    // Adding -0 would turn the budget's count into a float, which V8 allocates at each access.
    if (freedBytes > 0) {
      held.countedBytes -= freedBytes;
      this.#bytes -= freedBytes;
      this.#budget.count(-freedBytes);
    }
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
    const { isTight } = this.#budget;
    const { connection, maxRequests, maxBytes, isStuck } = this.#options;
    const mustWait = this.#requests > maxRequests || this.#bytes > maxBytes || isStuck() || isTight;
    if (isTight) {
      this.#leaveBudget ??= this.#budget.whenRoom(this.#onRoom);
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

  readonly #onRoom = (): void => {
    this.#leaveBudget = undefined;
    this.adjustReading();
  };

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
