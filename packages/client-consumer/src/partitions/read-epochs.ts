// Under which leader epochs the records of one partition were written, as far as this consumer has
// fetched them. A log that lost some of them goes on under a later epoch, and that is how the
// consumer notices (KIP-320). Pure.

import type { LeaderEpoch, Offset } from "@millrace/protocol";

interface EpochStart {
  readonly epoch: LeaderEpoch;
  /** No fetched record of this epoch lies before it, and none of an earlier epoch from it on. */
  readonly startOffset: Offset;
}

export class ReadEpochs {
  readonly #starts: EpochStart[] = [];

  /** The epoch of the last fetched batch; -1 for none. */
  get last(): LeaderEpoch {
    return this.#starts.at(-1)?.epoch ?? -1;
  }

  /** Returns the epoch of the last record before `offset`; -1 if unknown. */
  before(offset: Offset): LeaderEpoch {
    return this.#starts.findLast(({ startOffset }) => startOffset < offset)?.epoch ?? -1;
  }

  add(epoch: LeaderEpoch, startOffset: Offset): void {
    if (epoch > this.last) {
      this.#starts.push({ epoch, startOffset });
    }
  }

  /**
   * Up to where both logs are one, if the leader's has `epoch` up to `endOffset` and nothing more
   * of what was fetched.
   */
  commonEnd(epoch: LeaderEpoch, endOffset: Offset): Offset {
    const next = this.#starts.find((start) => start.epoch > epoch);
    return Math.min(endOffset, next?.startOffset ?? endOffset);
  }

  clear(): void {
    this.#starts.length = 0;
  }
}
