// The producer's memory: how many bytes of records it holds, and the line of calls that wait for
// room. First come, first served: a small record never overtakes a large one, and a call keeps its
// place until its last record has room. Counts only; the bytes are in the batches.

export interface SpaceWaiter {
  /** The bytes that it needs next; undefined when it leaves the queue. */
  readonly nextBytes: number | undefined;
  /** There is room for `nextBytes`, and it has been reserved. */
  admit(): void;
}

export class BufferSpace {
  readonly capacityBytes: number;
  readonly #waiters = new Set<SpaceWaiter>();
  #usedBytes = 0;
  /** Space that an admission frees is given out by the same loop, and so to the same call first. */
  #isAdmitting = false;

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waiterCount(): number {
    return this.#waiters.size;
  }

  /**
   * Reserves `bytes` unless there is no room, or a call waits already. A lone record always fits.
   */
  tryReserve(bytes: number): boolean {
    if (this.#waiters.size > 0 || !this.#fits(bytes)) {
      return false;
    }
    this.#usedBytes += bytes;
    return true;
  }

  wait(waiter: SpaceWaiter): void {
    this.#waiters.add(waiter);
  }

  /** Leaves the line. Those behind may now fit. */
  cancel(waiter: SpaceWaiter): void {
    this.#waiters.delete(waiter);
    this.#admitWaiters();
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    this.#admitWaiters();
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes + bytes <= this.capacityBytes || this.#usedBytes === 0;
  }

  #admitWaiters(): void {
    if (this.#isAdmitting || this.#waiters.size === 0) {
      return;
    }
    this.#isAdmitting = true;
    try {
      for (const waiter of this.#waiters) {
        for (let bytes = waiter.nextBytes; bytes !== undefined; bytes = waiter.nextBytes) {
          if (!this.#fits(bytes)) {
            return;
          }
          this.#usedBytes += bytes;
          waiter.admit();
        }
        this.#waiters.delete(waiter);
      }
    } finally {
      this.#isAdmitting = false;
    }
  }
}
