// What the handlers have really done. The SDK's commits are judged against it.

interface Work {
  readonly id: number;
  readonly habit: string;
  /** Absent in a plan without seeks. */
  readonly partition?: number;
}

export class WorkLedger {
  /** The first example of each kind of problem. */
  readonly problems = new Map<string, string>();
  /** How often each habit and each event has occurred. */
  readonly counts = new Map<string, number>();
  /** The number of handlers that have started. It also serves as the ledger's clock. */
  startCount = 0;
  readonly #started = new Set<number>();
  /** For each record, the latest start whose work was completed. */
  readonly #completed = new Map<number, number>();
  /** For each partition, the last start before its latest committed seek to the beginning. */
  readonly #rewound = new Map<number, number>();

  report(kind: string, example: string): void {
    if (!this.problems.has(kind)) {
      this.problems.set(kind, example);
    }
  }

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  /** Notes a handler's start. The handler calls `complete` when all its work is done. */
  start({ habit, id }: Work): { readonly isFirst: boolean; complete(): void } {
    const start = ++this.startCount;
    const isFirst = !this.#started.has(id);
    this.#started.add(id);
    this.count(`handler ${habit}`);
    const complete = (): void => {
      this.#completed.set(id, Math.max(start, this.#completed.get(id) ?? 0));
    };
    return { isFirst, complete };
  }

  /** All records of the partition are due again, from handlers that start after `lastStart`. */
  rewind(partition: number, lastStart: number): void {
    this.#rewound.set(partition, Math.max(lastStart, this.#rewound.get(partition) ?? 0));
  }

  /** Returns what is wrong with the record; undefined if its work is complete. */
  verdictOn({ id, partition = -1 }: Work): string | undefined {
    const completed = this.#completed.get(id);
    if (completed === undefined) {
      return this.#started.has(id) ? "unfinished work was lost" : "a record was never delivered";
    }
    return completed > (this.#rewound.get(partition) ?? 0) ? undefined : "a seek skipped a record";
  }
}
