// Lets one operation at a time change a log's files, in the order of arrival. A free lock is taken
// without a promise, because every group commit of every log takes it.

export class ChangeLock {
  readonly #waiting: (() => void)[] = [];
  #isTaken = false;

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
  async run<T>(work: () => Promise<T>): Promise<T> {
    await this.take();
    try {
      return await work();
    } finally {
      this.release();
    }
  }
}
