// How long to wait: for a leader, and for an election. The timeout is drawn again each time, so
// that nodes wait for different times.

import type { Random } from "@millrace/runtime";

export interface TimingOptions {
  readonly random: Random;
  /** The interval of a leader's heartbeats. Default 150. */
  readonly heartbeatMs?: number | undefined;
  /** How long a follower waits for its leader: between these. Default 1000 and 2000. */
  readonly electionMinMs?: number | undefined;
  readonly electionMaxMs?: number | undefined;
}

export class Timing {
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  readonly #random: Random;
  /** The rounds of the current election. */
  #rounds = 0;

  constructor(options: TimingOptions) {
    const { random, heartbeatMs = 150, electionMinMs = 1_000, electionMaxMs = 2_000 } = options;
    this.#random = random;
    this.heartbeatMs = heartbeatMs;
    this.electionMinMs = electionMinMs;
    this.electionMaxMs = electionMaxMs;
  }

  /** Until a silent leader is given up. */
  get timeoutMs(): number {
    return this.electionMinMs + this.#random.float() * (this.electionMaxMs - this.electionMinMs);
  }

  /**
   * Until those who know that their leader is gone ask for votes: almost at once, but not all at
   * the same moment.
   */
  get spreadMs(): number {
    return (this.#random.float() * this.heartbeatMs) / 3;
  }

  /** There is a leader. */
  electionEnded(): void {
    this.#rounds = 0;
  }

  /**
   * Until an election is tried again. Each round is longer than the one before: slow disks may need
   * that.
   */
  nextRoundMs(): number {
    const leastMs = Math.min(this.electionMinMs, this.heartbeatMs * 2 ** this.#rounds);
    this.#rounds = Math.min(this.#rounds + 1, 10);
    return leastMs * (1 + this.#random.float());
  }
}
