// The keys whose jobs are held back in a queue's pages. It takes memory for each key, and none for a
// job. The keys form a line, in which the one that was served last stands last.

import type { Offset } from "@millrace/protocol";
import { heldBackCounts, type JobPage } from "./job-page.js";

interface Backlog {
  count: number;
  /** No job of the key is held back before this offset. */
  from: Offset;
}

export class HeldBackKeys {
  readonly #backlogs = new Map<number, Backlog>();

  get size(): number {
    return this.#backlogs.size;
  }

  /** The hashes of the keys, in the order of the line. */
  hashes(): IterableIterator<number> {
    return this.#backlogs.keys();
  }

  countOf(keyHash: number): number {
    return this.#backlogs.get(keyHash)?.count ?? 0;
  }

  /** Returns the offset at which the search for the key's oldest job begins. */
  startOf(keyHash: number): Offset {
    return this.#backlogs.get(keyHash)?.from ?? Number.POSITIVE_INFINITY;
  }

  /** Moves the key to the end of the line. Its jobs before `from` have left. */
  served(keyHash: number, from: Offset): void {
    const backlog = this.#backlogs.get(keyHash);
    if (backlog !== undefined) {
      this.#backlogs.delete(keyHash);
      this.#backlogs.set(keyHash, { count: backlog.count, from });
    }
  }

  /** Notes the offset of the key's oldest job. */
  startsAt(keyHash: number, from: Offset): void {
    (this.#backlogs.get(keyHash) as Backlog).from = from;
  }

  /** Subtracts one job of the key. */
  subtract(keyHash: number): void {
    const backlog = this.#backlogs.get(keyHash) as Backlog;
    backlog.count -= 1;
    if (backlog.count === 0) {
      this.#backlogs.delete(keyHash);
    }
  }

  /** Adds or subtracts the jobs of a page. Add a page before subtracting the one that it replaces. */
  tally(page: JobPage, sign: 1 | -1): void {
    if (page.heldBackCount === 0) {
      return;
    }
    for (const [keyHash, count] of heldBackCounts(page)) {
      const backlog = this.#backlogs.get(keyHash) ?? { count: 0, from: page.first };
      backlog.count += sign * count;
      backlog.from = Math.min(backlog.from, page.first);
      if (backlog.count === 0) {
        this.#backlogs.delete(keyHash);
      } else {
        this.#backlogs.set(keyHash, backlog);
      }
    }
  }
}
