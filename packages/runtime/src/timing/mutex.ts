// Lets one operation at a time run, in the order of arrival. A free lock is taken without a promise,
// because every group commit of every log takes one.

export class Mutex {
  readonly #waiting: (() => void)[] = [];
  #isTaken = false;

  /** Whether any work runs or waits. */
  get isTaken(): boolean {
    return this.#isTaken;
  }

  /** Takes the lock. Returns a promise when the caller has to wait for it. */
  take(): Promise<void> | undefined {
    if (this.#isTaken) {
      return new Promise((resolve) => this.#waiting.push(resolve));
    }
    this.#isTaken = true;
    return undefined;
  }

  release(): void {
    const next = this.#waiting.shift();
    this.#isTaken = next !== undefined;
    next?.();
  }

  /** Runs `work` under the lock, never in the caller's own step. */
  async run<T>(work: () => T | Promise<T>): Promise<T> {
    await this.take();
    try {
      return await work();
    } finally {
      this.release();
    }
  }

  /** Resolves when the work that was queued before has ended. */
  idle(): Promise<void> {
    return this.run(() => undefined);
  }
}
