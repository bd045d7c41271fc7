// The failed jobs of a queue's partition, in pages beside those of its parked and removed jobs. The
// stored progress has room for only 128 runs of failures, and the pages begin when that is too few.
// The class is pure.
//
// A page covers 512 offsets. Each of its runs is a uint32: the first offset within the page (9 bits),
// the length less one (9 bits), and the number of deliveries (14 bits).

import type { Offset } from "@millrace/protocol";
import { FIRST_FAILURE_PAGE, type QueuePage } from "@millrace/protocol";
import { ChangedPages } from "./changed-pages.js";
import { checksumOf } from "./job-page.js";

/** Neighbouring records that failed after the same number of deliveries. */
export interface FailedRun {
  readonly first: Offset;
  readonly last: Offset;
  readonly attempts: number;
}

const PAGE_OFFSETS = 512;
const RUN_BYTES = 4;
const ATTEMPTS_MAX = 2 ** 14 - 1;
/** The memory of a page without its runs. */
const PAGE_BYTES = 64;
/** A new leader reads all pages, so a partition keeps no more. They cover at least 250,000 jobs. */
export const FAILURE_BYTES_MAX = 1024 * 1024;
/** The start of the pages, and each trim, change at most this many, so that one write holds them. */
const CHANGES_MAX = 128;

const numberOf = (offset: Offset): number => FIRST_FAILURE_PAGE + Math.floor(offset / PAGE_OFFSETS);
const startOf = (number: number): Offset => (number - FIRST_FAILURE_PAGE) * PAGE_OFFSETS;

function runsOf({ jobs, number }: QueuePage): FailedRun[] {
  const view = new DataView(jobs.buffer, jobs.byteOffset, jobs.length);
  return Array.from({ length: Math.floor(jobs.length / RUN_BYTES) }, (_, index) => {
    const word = view.getUint32(index * RUN_BYTES);
    const first = startOf(number) + (word >>> 23);
    return { first, last: first + ((word >>> 14) % PAGE_OFFSETS), attempts: word & ATTEMPTS_MAX };
  });
}

/** @param runs in any order, and within the page */
function pageOf(number: number, runs: readonly FailedRun[]): QueuePage {
  const joined: FailedRun[] = [];
  for (const run of runs.toSorted((one, other) => one.first - other.first)) {
    const previous = joined.at(-1);
    if (previous?.last === run.first - 1 && previous.attempts === run.attempts) {
      joined[joined.length - 1] = { ...previous, last: run.last };
    } else if (previous === undefined || previous.last < run.first) {
      joined.push(run);
    }
  }
  const jobs = new Uint8Array(joined.length * RUN_BYTES);
  const view = new DataView(jobs.buffer);
  for (const [index, { attempts, first, last }] of joined.entries()) {
    const word =
      (first % PAGE_OFFSETS) * 2 ** 23 +
      (last - first) * 2 ** 14 +
      Math.min(attempts, ATTEMPTS_MAX);
    view.setUint32(index * RUN_BYTES, word);
  }
  return { number, jobs };
}

export class FailurePages extends ChangedPages {
  /** The pages have every failure from this offset on; undefined while they are not in use. */
  #from: Offset | undefined;
  readonly #pages = new Map<number, QueuePage>();
  /** The runs that are not encoded yet, by page. */
  readonly #added = new Map<number, FailedRun[]>();
  #checksum = 0;
  #bytes = 0;
  /** No page has a lower number. */
  #lowest = Number.POSITIVE_INFINITY;

  /** Pages that are not those of `summary` say nothing, and the next write deletes them. */
  constructor(pages: readonly QueuePage[] = [], summary: FailurePages["summary"] = null) {
    super();
    for (const page of pages) {
      this.#set(page);
    }
    this.unstored.clear();
    if (summary?.checksum === this.#checksum) {
      this.#from = summary.from;
    } else {
      this.truncateTo(0);
    }
  }

  get isInUse(): boolean {
    return this.#from !== undefined;
  }

  /** The part of the stored progress that vouches for the pages. */
  get summary(): { readonly from: Offset; readonly checksum: number } | null {
    this.#encode();
    return this.#from === undefined ? null : { from: this.#from, checksum: this.#checksum };
  }

  get pages(): QueuePage[] {
    this.#encode();
    return [...this.#pages.values()];
  }

  override get changes(): QueuePage[] {
    this.#encode();
    return super.changes;
  }

  /** Takes over a list that has all failures from `from` on, in order. */
  begin(from: Offset, runs: readonly FailedRun[]): void {
    this.#from = from;
    for (const run of runs.toReversed()) {
      const room = CHANGES_MAX - this.#added.size + Number(this.#added.has(numberOf(run.last)));
      const fitsFrom = startOf(numberOf(run.last) + 1 - room);
      if (fitsFrom > run.first) {
        this.#from = Math.min(fitsFrom, run.last + 1);
        this.add(run);
        return;
      }
      this.add(run);
    }
  }

  add({ attempts, first, last }: FailedRun): void {
    for (let at = Math.max(first, this.#from ?? last + 1); at <= last;) {
      const number = numberOf(at);
      const runs = this.#added.get(number) ?? [];
      runs.push({ first: at, last: Math.min(last, startOf(number + 1) - 1), attempts });
      this.#added.set(number, runs);
      at = startOf(number + 1);
    }
  }

  /** Returns the outcome of a finished record. */
  of(offset: Offset): FailedRun | "done" | "unknown" {
    if (this.#from === undefined || offset < this.#from) {
      return "unknown";
    }
    this.#encode();
    return (
      this.#runsIn(numberOf(offset)).find(({ first, last }) => first <= offset && offset <= last) ??
      "done"
    );
  }

  /** Returns the next run of failed or unknown offsets, or an empty run at the end of the offset's page. */
  notDoneFrom(offset: Offset): Pick<FailedRun, "first" | "last"> {
    const from = this.#from ?? Number.POSITIVE_INFINITY;
    if (offset < from) {
      return { first: 0, last: from - 1 };
    }
    this.#encode();
    const number = numberOf(offset);
    const end = startOf(number + 1);
    return this.#runsIn(number).find(({ last }) => last >= offset) ?? { first: end, last: end - 1 };
  }

  /** Makes the outcomes before the offset unknown. `trim` deletes their pages. */
  forgetBefore(offset: Offset): void {
    this.#from = this.#from === undefined ? undefined : Math.max(this.#from, offset);
  }

  /** Deletes forgotten pages, and the oldest ones beyond the size. */
  trim(bytesMax: number): void {
    this.#encode();
    const isForgotten = (number: number): boolean => startOf(number + 1) <= (this.#from ?? 0);
    if (this.#bytes <= bytesMax && !isForgotten(this.#lowest)) {
      return;
    }
    const numbers = [...this.#pages.keys()].sort((one, other) => one - other);
    // A little more goes, so that the next writes need no search.
    const isSurplus = (number: number): boolean =>
      isForgotten(number) || this.#bytes > 0.99 * bytesMax;
    for (const number of numbers.slice(0, CHANGES_MAX)) {
      if (isSurplus(number)) {
        this.#set(pageOf(number, []));
        this.forgetBefore(startOf(number + 1));
      }
    }
    this.#lowest = numbers.find((number) => this.#pages.has(number)) ?? Number.POSITIVE_INFINITY;
  }

  /** Forgets offsets that the log has lost, because other records will get them. */
  truncateTo(logEnd: Offset): void {
    this.#from &&= Math.min(this.#from, logEnd);
    for (const page of this.pages.filter(({ number }) => number >= numberOf(logEnd))) {
      const kept = runsOf(page).filter(({ first }) => first < logEnd);
      this.#set(
        pageOf(
          page.number,
          kept.map((run) => ({ ...run, last: Math.min(run.last, logEnd - 1) })),
        ),
      );
    }
  }

  #runsIn(number: number): FailedRun[] {
    const page = this.#pages.get(number);
    return page === undefined ? [] : runsOf(page);
  }

  #encode(): void {
    if (this.#added.size > 0) {
      for (const [number, runs] of this.#added) {
        this.#set(pageOf(number, [...this.#runsIn(number), ...runs]));
      }
      this.#added.clear();
    }
  }

  #set(page: QueuePage): void {
    const old = this.#pages.get(page.number);
    if (old !== undefined) {
      this.#count(old, -1);
      this.#pages.delete(page.number);
    }
    if (page.jobs.length > 0) {
      this.#count(page, 1);
      this.#pages.set(page.number, page);
      this.#lowest = Math.min(this.#lowest, page.number);
    }
    this.unstored.set(page.number, page);
  }

  #count(page: QueuePage, sign: 1 | -1): void {
    this.#checksum = (this.#checksum + sign * checksumOf(page)) >>> 0;
    this.#bytes += sign * (PAGE_BYTES + page.jobs.length);
  }
}
