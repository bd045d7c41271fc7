// Bounds how much work runs at once for each of many owners, and so the memory that the work holds.

interface OwnerQueue {
  running: number;
  readonly waiting: Set<() => void>;
}

export class KeyedSemaphore<Owner> {
  readonly #count: number;
  /** Only owners with running work have an entry. */
  readonly #queues = new Map<Owner, OwnerQueue>();

  constructor(count: number) {
    this.#count = count;
  }

  /** Runs the owner's work in the order of the calls. */
  async run<T>(owner: Owner, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(owner) ?? { running: 0, waiting: new Set() };
    this.#queues.set(owner, queue);
    if (queue.running < this.#count) {
      queue.running += 1;
    } else {
      await new Promise<void>((resolve) => queue.waiting.add(resolve));
    }
    try {
      return await work();
    } finally {
      const [next] = queue.waiting;
      if (next !== undefined) {
        queue.waiting.delete(next);
        next();
      } else if (--queue.running === 0) {
        this.#queues.delete(owner);
      }
    }
  }
}
