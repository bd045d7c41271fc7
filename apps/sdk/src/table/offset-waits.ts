// Waits until a table's consumer has passed given offsets.

interface Wait {
  readonly offset: number;
  readonly resolve: () => void;
}

export class OffsetWaits {
  readonly #reached = new Map<number, number>();
  /** The waits of each partition, by ascending offset. */
  readonly #waits = new Map<number, Wait[]>();
  #isEnded = false;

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
    });
  }

  advance(partition: number, offset: number): void {
    this.#reached.set(partition, Math.max(offset, this.#reached.get(partition) ?? 0));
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
    for (const partition of this.#waits.keys()) {
      this.advance(partition, Number.POSITIVE_INFINITY);
    }
  }
}
