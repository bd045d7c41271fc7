// A *subqueue* is the jobs that a queue's pages hold back under one number, oldest first. The number is
// the hash of their key, or it comes from their priority. This index takes memory for each subqueue, and
// none for a job.
//
// Each subqueue stands in a line, in which the one that was served last stands last. A new subqueue
// joins the first line. A prioritized queue has a further line for each priority. A subqueue whose key
// is at its limit *rests* outside all lines, so that no search passes it.

import type { Offset } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { heldBackCounts, type JobPage } from "./job-page.js";

interface Backlog {
  count: number;
  /** No job of the subqueue is held back before this offset. */
  from: Offset;
  /** Undefined while the subqueue rests. */
  line: Set<number> | undefined;
}

interface RankedLine {
  readonly rank: number;
  readonly line: Set<number>;
}

export class Subqueues {
  readonly #backlogs = new Map<number, Backlog>();
  readonly #first = new Set<number>();
  /** The further lines, in the order of their ranks. */
  #ranked: RankedLine[] = [];

  get size(): number {
    return this.#backlogs.size;
  }

  /** The numbers of all subqueues, also of those that rest. */
  numbers(): Iterable<number> {
    return this.#backlogs.keys();
  }

  get firstLine(): Iterable<number> {
    return this.#first;
  }

  get rankedLines(): Iterable<{ readonly line: Iterable<number> }> {
    return this.#ranked;
  }

  /** Moves the subqueue to the end of the line with this rank. */
  rank(subqueue: number, rank: number): void {
    let ranked = this.#ranked[this.#placeOf(rank)];
    if (ranked?.rank !== rank) {
      ranked = { rank, line: new Set() };
      this.#ranked = this.#ranked.filter(({ line }) => line.size > 0);
      this.#ranked.splice(this.#placeOf(rank), 0, ranked);
    }
    this.#move(subqueue, ranked.line);
  }

  rest(subqueue: number): void {
    this.#move(subqueue, undefined);
  }

  /** Moves the subqueue to the first line, unless it stands there or is gone. */
  lineUp(subqueue: number): void {
    if (!this.#first.has(subqueue)) {
      this.#move(subqueue, this.#first);
    }
  }

  countOf(subqueue: number): number {
    return this.#backlogs.get(subqueue)?.count ?? 0;
  }

  /** Returns the offset at which the search for the subqueue's oldest job begins. */
  startOf(subqueue: number): Offset {
    return this.#backlogs.get(subqueue)?.from ?? Number.POSITIVE_INFINITY;
  }

  /** Moves the subqueue to the end of its line. Its jobs before `from` have left. */
  served(subqueue: number, from: Offset): void {
    const backlog = this.#backlogs.get(subqueue);
    if (backlog !== undefined) {
      backlog.from = from;
      this.#move(subqueue, backlog.line);
    }
  }

  /** Notes the offset of the subqueue's oldest job. */
  startsAt(subqueue: number, from: Offset): void {
    (this.#backlogs.get(subqueue) as Backlog).from = from;
  }

  /** Subtracts one job of the subqueue. */
  subtract(subqueue: number): void {
    this.#add(subqueue, -1, Number.POSITIVE_INFINITY);
  }

  /** Adds or subtracts the jobs of a page. Add a page before subtracting the one that it replaces. */
  tally(page: JobPage, sign: 1 | -1): void {
    if (page.heldBackCount === 0) {
      return;
    }
    for (const [subqueue, count] of heldBackCounts(page)) {
      this.#add(subqueue, sign * count, page.first);
    }
  }

  #placeOf(rank: number): number {
    const ranked = this.#ranked;
    return firstIndexWhere(ranked.length, (at) => (ranked[at] as RankedLine).rank >= rank);
  }

  #add(subqueue: number, count: number, from: Offset): void {
    const backlog = this.#backlogs.get(subqueue);
    if (backlog === undefined) {
      this.#backlogs.set(subqueue, { count, from, line: this.#first.add(subqueue) });
      return;
    }
    backlog.count += count;
    backlog.from = Math.min(backlog.from, from);
    if (backlog.count === 0) {
      backlog.line?.delete(subqueue);
      this.#backlogs.delete(subqueue);
    }
  }

  #move(subqueue: number, line: Set<number> | undefined): void {
    const backlog = this.#backlogs.get(subqueue);
    if (backlog !== undefined) {
      backlog.line?.delete(subqueue);
      backlog.line = line?.add(subqueue);
    }
  }
}
