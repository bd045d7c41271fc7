// The jobs of a queue's partition that a user has removed. The class is pure.
//
// A job that waits in the window or in a page is simply finished by its removal. It is listed here
// so that its state reads `removed` instead of `done`.
//
// Two kinds of job cannot be finished at once: one that was never delivered, because the window skips
// no offset, and one that is running, because it keeps its lock until its worker has been told. Their
// removal is *pending*. The queue finishes such a job when it next meets it.
//
// Invariants:
//   1. Only a pending removal ever ends a job. It has the fingerprint of its record, and whatever
//      acts on it compares that first. So it never ends another record that got the same offset.
//   2. The list is bounded. It forgets its oldest entries, but never a pending one.
//
// The entries are stored in the order of their removal, in pages beside those of the parked jobs. An
// entry has 16 bytes: its first offset (uint56), its length (uint40), and its fingerprint (uint32),
// which is 0 for the jobs of a sweep.

import type { QueuePage } from "@millrace/protocol";
import { type DecodedRecord, murmur2, type Offset } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { ChangedPages } from "./changed-pages.js";
import { checksumOf } from "./job-page.js";

/** No page of parked jobs has this number, because offsets end at 2^53. */
const FIRST_PAGE_NUMBER = 2 ** 45;
const ENTRY_BYTES = 16;
const PAGE_ENTRIES = 128;
/** These hold 65,536 entries in 1 MiB. */
const PAGES_MAX = 512;
const CHANGES_MAX = 32;
const NO_FINGERPRINT = 0;

/** The most removals that may be pending in one partition. */
export const PENDING_REMOVALS_MAX = 50_000;

interface Run {
  readonly first: Offset;
  readonly last: Offset;
}

interface Entry extends Run {
  readonly fingerprint: number;
}

interface RemovalPage extends QueuePage {
  readonly entries: readonly Entry[];
  /** The highest offset of its entries. */
  readonly last: Offset;
}

export const isRemovalPage = ({ number }: QueuePage): boolean => number >= FIRST_PAGE_NUMBER;

/** Returns a number above 0 that mirrors, restores and compaction leave as it is. */
export function fingerprintOf({
  key,
  timestamp,
  value,
}: Pick<DecodedRecord, "key" | "timestamp" | "value">): number {
  const hash = [key, value].reduce(
    (sum, bytes) => Math.imul(sum ^ (bytes === null ? 0 : murmur2(bytes)), 0x9e3779b1),
    timestamp % 2 ** 32,
  );
  return hash >>> 0 || 1;
}

function entriesOf({ jobs }: QueuePage): Entry[] {
  const view = new DataView(jobs.buffer, jobs.byteOffset, jobs.length);
  return Array.from({ length: Math.floor(jobs.length / ENTRY_BYTES) }, (_, index) => {
    const at = index * ENTRY_BYTES;
    const first = view.getUint32(at) * 2 ** 24 + (view.getUint32(at + 4) >>> 8);
    const length = view.getUint8(at + 7) * 2 ** 32 + view.getUint32(at + 8);
    return { first, last: first + length - 1, fingerprint: view.getUint32(at + 12) };
  });
}

function pageWith(number: number, entries: readonly Entry[]): RemovalPage {
  const jobs = new Uint8Array(entries.length * ENTRY_BYTES);
  const view = new DataView(jobs.buffer);
  for (const [index, { fingerprint, first, last }] of entries.entries()) {
    const at = index * ENTRY_BYTES;
    const length = last - first + 1;
    view.setUint32(at, Math.floor(first / 2 ** 24));
    view.setUint32(at + 4, (first % 2 ** 24) * 256 + Math.floor(length / 2 ** 32));
    view.setUint32(at + 8, length % 2 ** 32);
    view.setUint32(at + 12, fingerprint);
  }
  return { number, jobs, entries, last: Math.max(...entries.map(({ last }) => last)) };
}

/** Returns the same offsets in order, with no two runs that touch. */
function joined(runs: readonly Run[]): Run[] {
  const result: Run[] = [];
  for (const { first, last } of runs.toSorted((one, other) => one.first - other.first)) {
    const previous = result.at(-1);
    if (previous !== undefined && first <= previous.last + 1) {
      result[result.length - 1] = { first: previous.first, last: Math.max(previous.last, last) };
    } else {
      result.push({ first, last });
    }
  }
  return result;
}

export class RemovedJobs extends ChangedPages {
  /** By number, oldest first. None is empty. */
  readonly #pages = new Map<number, RemovalPage>();
  /** The fingerprints by offset. */
  readonly #pending = new Map<Offset, number>();
  /** All listed offsets, joined; undefined until `has` needs them after a deletion. */
  #runs: Run[] | undefined;
  #lastNumber = FIRST_PAGE_NUMBER;
  #checksum = 0;

  /** @param isUnfinished tells the removals that are still pending from the others */
  constructor(pages: readonly QueuePage[] = [], isUnfinished = (_: Offset): boolean => false) {
    super();
    for (const page of pages.toSorted((one, other) => one.number - other.number)) {
      const entries = entriesOf(page);
      this.#set(page.number, entries);
      this.#lastNumber = page.number;
      for (const { fingerprint, first } of entries) {
        if (fingerprint !== NO_FINGERPRINT && isUnfinished(first)) {
          this.#pending.set(first, fingerprint);
        }
      }
    }
    this.unstored.clear();
  }

  get isEmpty(): boolean {
    return this.#pages.size === 0;
  }

  get pageCount(): number {
    return this.#pages.size;
  }

  get checksum(): number {
    return this.#checksum;
  }

  get pages(): QueuePage[] {
    return [...this.#pages.values()];
  }

  /** Whether the changes should be stored before more jobs are removed, so that one write holds them. */
  get needsWrite(): boolean {
    return this.unstored.size >= CHANGES_MAX;
  }

  /** The fingerprints of the pending removals by offset. Some of these jobs may have finished. */
  get pending(): ReadonlyMap<Offset, number> {
    return this.#pending;
  }

  /** Whether the offset is listed, pending or not. */
  has(offset: Offset): boolean {
    const run = this.runFrom(offset);
    return run !== undefined && run.first <= offset;
  }

  /** Returns the first listed run that ends at or behind the offset. */
  runFrom(offset: Offset): Run | undefined {
    if (this.isEmpty) {
      return undefined;
    }
    this.#runs ??= joined([...this.#pages.values()].flatMap(({ entries }) => entries));
    const runs = this.#runs;
    return runs[firstIndexWhere(runs.length, (at) => (runs[at] as Run).last >= offset)];
  }

  /** Whether this very record has a pending removal. That of another record at its offset is dropped. */
  isPendingFor(record: DecodedRecord): boolean {
    const { offset } = record;
    const fingerprint = this.#pending.get(offset);
    if (fingerprint === undefined || fingerprint === fingerprintOf(record)) {
      return fingerprint !== undefined;
    }
    this.#pending.delete(offset);
    this.#rewrite((entry) => (entry.first === offset && entry.last === offset ? undefined : entry));
    return false;
  }

  addPending(record: DecodedRecord): void {
    const entry = { first: record.offset, last: record.offset, fingerprint: fingerprintOf(record) };
    this.#pending.set(record.offset, entry.fingerprint);
    this.#append([entry]);
  }

  addFinished(runs: readonly Run[]): void {
    this.#append(joined(runs).map((run) => ({ ...run, fingerprint: NO_FINGERPRINT })));
  }

  /** Notes that the job of a pending removal has finished. */
  complete(offset: Offset): void {
    this.#pending.delete(offset);
  }

  /**
   * Forgets the oldest entries beyond the bound, as far as the next write has room. Returns the offset
   * before which a finished job may have been removed without being listed; 0 if nothing was forgotten.
   */
  trim(): Offset {
    let forgottenTo = 0;
    for (let left = CHANGES_MAX; left > 0 && this.#pages.size > PAGES_MAX; left--) {
      const { entries, number } = this.#pages.values().next().value as RemovalPage;
      const isPending = ({ fingerprint, first }: Entry): boolean =>
        this.#pending.get(first) === fingerprint;
      this.#set(number, []);
      this.#runs = undefined;
      this.#append(entries.filter(isPending));
      for (const entry of entries.filter((each) => !isPending(each))) {
        forgottenTo = Math.max(forgottenTo, entry.last + 1);
      }
    }
    return forgottenTo;
  }

  /** Deletes the oldest pages if the log has deleted their jobs, and no removal in them is pending. */
  dropBefore(logStart: Offset): void {
    for (const { entries, last, number } of this.#pages.values()) {
      if (
        last >= logStart ||
        this.needsWrite ||
        entries.some(({ first }) => this.#pending.has(first))
      ) {
        return;
      }
      this.#set(number, []);
      this.#runs = undefined;
    }
  }

  /** Whether an offset from `end` on is listed. */
  reaches(end: Offset): boolean {
    return [...this.#pages.values()].some(({ last }) => last >= end);
  }

  /** Forgets offsets that the log has lost, because other records will get them. */
  truncateTo(logEnd: Offset): void {
    for (const offset of this.#pending.keys()) {
      if (offset >= logEnd) {
        this.#pending.delete(offset);
      }
    }
    this.#rewrite((entry) => {
      if (entry.last < logEnd) {
        return entry;
      }
      return entry.first < logEnd ? { ...entry, last: logEnd - 1 } : undefined;
    });
  }

  /** Forgets the finished jobs from `offset` on, because they are delivered again. */
  forgetFinishedFrom(offset: Offset): void {
    this.#rewrite((entry) =>
      entry.fingerprint === NO_FINGERPRINT && entry.last >= offset ? undefined : entry,
    );
  }

  /** Forgets everything, and lets the next write delete the pages. */
  clear(): void {
    this.truncateTo(0);
  }

  #append(entries: readonly Entry[]): void {
    for (let at = 0; at < entries.length;) {
      if (this.#pages.get(this.#lastNumber)?.entries.length === PAGE_ENTRIES) {
        this.#lastNumber += 1;
      }
      const old = this.#pages.get(this.#lastNumber)?.entries ?? [];
      const more = entries.slice(at, at + PAGE_ENTRIES - old.length);
      this.#set(this.#lastNumber, [...old, ...more]);
      at += more.length;
    }
    for (const entry of entries) {
      this.#addRun(entry);
    }
  }

  #addRun(run: Run): void {
    const runs = this.#runs;
    if (runs !== undefined) {
      const from = firstIndexWhere(runs.length, (at) => (runs[at] as Run).last >= run.first - 1);
      const to = firstIndexWhere(runs.length, (at) => (runs[at] as Run).first > run.last + 1);
      runs.splice(from, to - from, ...joined([run, ...runs.slice(from, to)]));
    }
  }

  /** Replaces each entry by what `change` returns for it; undefined deletes the entry. */
  #rewrite(change: (entry: Entry) => Entry | undefined): void {
    for (const { entries, number } of [...this.#pages.values()]) {
      const changed = entries.flatMap((entry) => change(entry) ?? []);
      if (entries.some((entry, index) => entry !== changed[index])) {
        this.#set(number, changed);
        this.#runs = undefined;
      }
    }
  }

  #set(number: number, entries: readonly Entry[]): void {
    const old = this.#pages.get(number);
    const page = pageWith(number, entries);
    this.#checksum = (this.#checksum - (old === undefined ? 0 : checksumOf(old))) >>> 0;
    this.unstored.set(number, page);
    if (entries.length === 0) {
      this.#pages.delete(number);
    } else {
      this.#pages.set(number, page);
      this.#checksum = (this.#checksum + checksumOf(page)) >>> 0;
    }
  }
}
