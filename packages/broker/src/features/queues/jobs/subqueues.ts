// A *subqueue* is the jobs that a queue's pages hold back under one number, oldest first. The number is
// the hash of their key, or it comes from their priority. This index takes memory for each subqueue, and
// none for a job. The subqueues form a line, in which the one that was served last stands last.

import type { Offset } from "@millrace/protocol";
import { heldBackCounts, type JobPage } from "./job-page.js";

interface Backlog {
  count: number;
  /** No job of the subqueue is held back before this offset. */
  from: Offset;
}

export class Subqueues {
  readonly #backlogs = new Map<number, Backlog>();

  get size(): number {
    return this.#backlogs.size;
  }

  /** Their numbers, in the order of the line. */
  numbers(): IterableIterator<number> {
    return this.#backlogs.keys();
  }

  countOf(subqueue: number): number {
    return this.#backlogs.get(subqueue)?.count ?? 0;
  }

  /** Returns the offset at which the search for the subqueue's oldest job begins. */
  startOf(subqueue: number): Offset {
    return this.#backlogs.get(subqueue)?.from ?? Number.POSITIVE_INFINITY;
  }

  /** Moves the subqueue to the end of the line. Its jobs before `from` have left. */
  served(subqueue: number, from: Offset): void {
    const backlog = this.#backlogs.get(subqueue);
    if (backlog !== undefined) {
      this.#backlogs.delete(subqueue);
      this.#backlogs.set(subqueue, { count: backlog.count, from });
    }
  }

  /** Notes the offset of the subqueue's oldest job. */
  startsAt(subqueue: number, from: Offset): void {
    (this.#backlogs.get(subqueue) as Backlog).from = from;
  }

  /** Subtracts one job of the subqueue. */
  subtract(subqueue: number): void {
    const backlog = this.#backlogs.get(subqueue) as Backlog;
    backlog.count -= 1;
    if (backlog.count === 0) {
      this.#backlogs.delete(subqueue);
    }
  }

  /** Adds or subtracts the jobs of a page. Add a page before subtracting the one that it replaces. */
  tally(page: JobPage, sign: 1 | -1): void {
    if (page.heldBackCount === 0) {
      return;
    }
    for (const [subqueue, count] of heldBackCounts(page)) {
      const backlog = this.#backlogs.get(subqueue) ?? { count: 0, from: page.first };
      backlog.count += sign * count;
      backlog.from = Math.min(backlog.from, page.first);
      if (backlog.count === 0) {
        this.#backlogs.delete(subqueue);
      } else {
        this.#backlogs.set(subqueue, backlog);
      }
    }
  }
}
