// Connections take turns at the event loop. A request is served as soon as it comes, while the loop
// has time. Once the requests of one round of the loop have taken TURN_MS, what comes waits; and of
// the connections that wait, the one for which the least was done is served next, until the round
// has worked for TURN_MS again. So one connection with many or dear requests, or many such
// connections, cost the others a turn or two.

import type { Clock } from "@millrace/runtime";
import type { Steps } from "../requests/caller.js";

/** How long the loop works before it looks at its sockets again. */
const TURN_MS = 10;
/** The same while connections arrive. Node accepts one in each round, and all others wait behind it. */
const ARRIVALS_TURN_MS = 1;
/** Less work than this needs no new round to be forgotten. */
const UNCOUNTED_MS = 1;

/** A connection as its turns see it. */
export interface Worker {
  /** Time spent for it while others waited. Only this file changes it. */
  workMs: number;
  /** Serves the next request. False: nothing is left that could be served now. */
  serveNext(): boolean;
}

/** The next step of a long work, in line for its worker. */
class Step implements Worker {
  readonly #worker: Worker;
  readonly #resume: () => void;

  constructor(worker: Worker, resume: () => void) {
    this.#worker = worker;
    this.#resume = resume;
  }

  get workMs(): number {
    return this.#worker.workMs;
  }

  set workMs(ms: number) {
    this.#worker.workMs = ms;
  }

  serveNext(): boolean {
    this.#resume();
    return false;
  }
}

export class FairScheduler {
  readonly #clock: Pick<Clock, "monotonicMs" | "defer">;
  readonly #waiting = new Set<Worker>();
  /** The time used in this iteration of the event loop. */
  #usedMs = 0;
  /**
   * The work time of the connection that was served last. A connection that joins starts with at
   * least this time.
   */
  #leastMs = 0;
  #isRoundAhead = false;
  #turnMs = TURN_MS;
  #hasArrival = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "defer">) {
    this.#clock = clock;
  }

  /** Whether a request must wait for its turn. */
  get areBusy(): boolean {
    return this.#waiting.size > 0 || this.#usedMs >= this.#turnMs;
  }

  /** A request was served at once, and took this long. */
  count(workMs: number): void {
    this.#usedMs += workMs;
    if (this.#usedMs >= UNCOUNTED_MS) {
      this.#awaitRound();
    }
  }

  /** A connection has been accepted, so the next round is short. */
  noteArrival(): void {
    this.#hasArrival = true;
  }

  /** The worker has something to serve. */
  join(worker: Worker): void {
    if (!this.#waiting.has(worker)) {
      worker.workMs = Math.max(worker.workMs, this.#leastMs);
      this.#waiting.add(worker);
      this.#awaitRound();
    }
  }

  leave(worker: Worker): void {
    this.#waiting.delete(worker);
  }

  /** Splits long work for the worker into steps, the first of which begins now. */
  steps(worker: Worker): Steps {
    let startMs = this.#clock.monotonicMs();
    return {
      next: (mustWait = false) => {
        const workMs = this.#clock.monotonicMs() - startMs;
        if (workMs < TURN_MS && !mustWait) {
          return undefined;
        }
        worker.workMs += workMs;
        return new Promise((resolve) => {
          const resume = (): void => {
            startMs = this.#clock.monotonicMs();
            resolve();
          };
          this.join(new Step(worker, resume));
        });
      },
    };
  }

  #awaitRound(): void {
    if (!this.#isRoundAhead) {
      this.#isRoundAhead = true;
      this.#clock.defer(() => {
        this.#isRoundAhead = false;
        this.#usedMs = 0;
        this.#turnMs = this.#hasArrival ? ARRIVALS_TURN_MS : TURN_MS;
        this.#hasArrival = false;
        this.#serve();
      });
    }
  }

  #serve(): void {
    let nowMs = this.#clock.monotonicMs();
    const endMs = nowMs + this.#turnMs;
    while (nowMs < endMs) {
      const next = this.#next();
      if (next === undefined) {
        return;
      }
      this.#leastMs = next.workMs;
      const isDone = !next.serveNext();
      if (isDone) {
        this.#waiting.delete(next);
      }
      if (next instanceof Step) {
        // It runs right after this call.
        break;
      }
      const startMs = nowMs;
      nowMs = this.#clock.monotonicMs();
      next.workMs += nowMs - startMs;
      if (isDone) {
        // Otherwise a stream of new connections would all start here, ahead of those that wait.
        this.#leastMs += Math.min(nowMs - startMs, TURN_MS);
      }
    }
    if (this.#waiting.size > 0) {
      this.#awaitRound();
    }
  }

  /** The one that had the least; of equals the one that came last. */
  #next(): Worker | undefined {
    let least: Worker | undefined;
    for (const worker of this.#waiting) {
      if (least === undefined || worker.workMs <= least.workMs) {
        least = worker;
      }
    }
    return least;
  }
}
