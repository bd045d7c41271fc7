// Waits until a table's consumer has passed given offsets.

import type { Consumer } from "@millrace/client-consumer";
import type { Clock, Timer } from "@millrace/runtime";

/** A position also moves without a record, past transaction markers and compacted ranges. */
const POLL_MS = 20;

interface Wait {
  readonly offset: number;
  readonly resolve: () => void;
}

export class OffsetWaits {
  readonly #consumer: Pick<Consumer, "processedPositions">;
  readonly #clock: Clock;
  readonly #reached = new Map<number, number>();
  /** The waits of each partition, by ascending offset. */
  readonly #waits = new Map<number, Wait[]>();
  #timer: Timer | undefined;
  #isEnded = false;

  constructor(consumer: Pick<Consumer, "processedPositions">, clock: Clock) {
    this.#consumer = consumer;
    this.#clock = clock;
  }

  /** Resolves when all records of the partition before `offset` are applied, or after `end`. */
  until(partition: number, offset: number): Promise<void> {
    if (this.#isEnded || offset <= (this.#reached.get(partition) ?? 0)) {
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      const waits = this.#waits.get(partition) ?? [];
      this.#waits.set(partition, waits);
      waits.splice(waits.findLastIndex((wait) => wait.offset <= offset) + 1, 0, {
        offset,
        resolve,
      });
      this.#pollLater();
    });
  }

  advance(partition: number, offset: number): void {
    this.#reached.set(partition, offset);
    const waits = this.#waits.get(partition);
    while (waits?.[0] !== undefined && waits[0].offset <= offset) {
      waits.shift()?.resolve();
    }
    if (waits?.length === 0) {
      this.#waits.delete(partition);
    }
  }

  /** Resolves all present and future waits. */
  end(): void {
    this.#isEnded = true;
    this.#timer?.cancel();
    for (const partition of this.#waits.keys()) {
      this.advance(partition, Number.POSITIVE_INFINITY);
    }
  }

  #pollLater(): void {
    this.#timer ??= this.#clock.setTimer(POLL_MS, () => {
      this.#timer = undefined;
      for (const { partition, offset } of this.#consumer.processedPositions()) {
        this.advance(partition, offset);
      }
      if (this.#waits.size > 0) {
        this.#pollLater();
      }
    });
  }
}
