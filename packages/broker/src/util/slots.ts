// Bounds how much work runs at once for each of many owners, and so the memory that the work holds.

interface Line {
  running: number;
  readonly waiting: Set<() => void>;
}

export class Slots<Owner> {
  readonly #count: number;
  /** Only owners with running work have an entry. */
  readonly #lines = new Map<Owner, Line>();

  constructor(count: number) {
    this.#count = count;
  }

  /** Runs the owner's work in the order of the calls. */
  async run<T>(owner: Owner, work: () => Promise<T>): Promise<T> {
    const line = this.#lines.get(owner) ?? { running: 0, waiting: new Set() };
    this.#lines.set(owner, line);
    if (line.running < this.#count) {
      line.running += 1;
    } else {
      await new Promise<void>((resolve) => line.waiting.add(resolve));
    }
    try {
      return await work();
    } finally {
      const [next] = line.waiting;
      if (next !== undefined) {
        line.waiting.delete(next);
        next();
      } else if (--line.running === 0) {
        this.#lines.delete(owner);
      }
    }
  }
}
