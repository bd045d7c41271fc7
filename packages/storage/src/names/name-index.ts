// Finds the offsets of a log's records by the hashes of their names (ADR 47). An offset is a hint,
// which the caller confirms by its record: hashes collide, and compaction removes records. But no
// offset is ever missing, because a query is answered only for a range that the index covers.
//
// The index is an LSM tree. New names enter a *table* in memory. A full or idle table is sealed, and
// written as a *run*, which is a sorted file. Neighbouring runs are merged. Both are *parts*.
//
// Invariants, each with the fault that it guards against:
//   1. The ranges of the parts do not overlap, or a query would return an offset twice.
//      `IndexParts.replace` asserts it.
//   2. A table grows only at its end, and not after it is sealed. Its run would otherwise lack names
//      of the range that it claims. `IndexParts.extend` asserts it.
//   3. A read that began before a truncation adds no names, because its offsets may now belong to
//      other records. `IndexParts.generation` shows the truncation.

import { type BatchHeader, isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import type { Log } from "../log/log.js";
import { type LogDependent, logName } from "../state/log-state.js";
import { FIELDS, HASH, OFFSET, SECOND, secondOf } from "./entries.js";
import { IndexBuilder } from "./index-builder.js";
import type { IndexContext } from "./index-context.js";
import type { IndexPart } from "./index-parts.js";
import { IndexStore } from "./index-store.js";
import type { NameTable } from "./name-table.js";
import type { Matches, NameAge, NameQuery, NameSource } from "./name-types.js";
import { RunDamage } from "./run-file.js";
import { ENTRY_BYTES } from "./run-format.js";

/** An idle table is written to a file only if it covers this much of the log. */
const STORED_LOG_BYTES_MIN = 256 * 1024;
/** A query gives up if the files that it has built again are unreadable again and again. */
const REBUILDS_MAX = 3;
/** A run is built again when it is this many times larger than what compaction has left of its records. */
const STALE_RUN_FACTOR = 4;
const STALE_RUN_BYTES_MIN = 1024 * 1024;

/** The names of a batch that is not appended yet. */
export class PendingNames {
  /** Triples of hash, offset within the batch, and time. The time is 0 until the append. */
  readonly entries: number[] = [];

  /** @param index the record's place in the batch, which must not fall */
  addHash(hash: number, index: number): void {
    this.entries.push(hash, index, 0);
  }

  get count(): number {
    return this.entries.length / FIELDS;
  }

  hashAt(place: number): number {
    return this.entries[place * FIELDS + HASH] as number;
  }
}

export type AppendedBatch = Pick<
  BatchHeader,
  "baseOffset" | "lastOffset" | "maxTimestamp" | "sizeBytes"
>;

/** Made by `NameIndexes`. It ends with its log. */
export class NameIndex implements LogDependent {
  readonly #log: Log;
  readonly #source: NameSource;
  readonly #context: IndexContext;
  readonly #store: IndexStore;
  readonly #builder: IndexBuilder;
  /** The end of each table at the last `maintain`. */
  readonly #lastEnds = new WeakMap<NameTable, number>();
  #following: Promise<void> | undefined;
  /** The end of the last run that was dropped because of compaction. */
  #rebuiltTo = 0;

  constructor(log: Log, source: NameSource, context: IndexContext) {
    this.#log = log;
    this.#source = source;
    this.#context = context;
    this.#store = new IndexStore(log, source, context);
    this.#builder = new IndexBuilder(log, source, context, this.#store);
  }

  get isClosed(): boolean {
    return this.#store.isClosed;
  }

  /** The bytes of memory that it takes. */
  get sizeBytes(): number {
    return this.#store.parts.all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** The memory that `storeTables` frees. */
  get tableBytes(): number {
    return this.#store.parts.tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** Returns the first offset of the log, from `from` on, that is not indexed. */
  coveredTo(from: number): number {
    return this.#store.parts.coveredTo(Math.max(from, this.#source.startOffset()));
  }

  /**
   * Reads which ranges the files cover. Until then, no offset counts as indexed.
   * @throws MillraceError
   */
  load(): Promise<void> {
    return this.cover(Number.POSITIVE_INFINITY);
  }

  /**
   * Indexes the records from `from` up to the log's present end.
   * @throws MillraceError
   */
  async cover(from: number): Promise<void> {
    try {
      await this.#builder.cover({ from, to: this.#log.logEndOffset });
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /**
   * Indexes a few batches at the start of a gap, also from an object store. Call `load` first.
   * @throws MillraceError
   */
  async extendAt(offset: number): Promise<void> {
    try {
      await this.#builder.step(offset);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Takes the names of a batch that was just appended, which saves reading it. It may decline. */
  noteAppended(batch: AppendedBatch, { entries }: PendingNames): void {
    const { baseOffset: from, lastOffset, maxTimestamp, sizeBytes } = batch;
    const { isClosed, isLoaded, parts } = this.#store;
    if (isLoaded && !isClosed && (parts.all.at(-1)?.to ?? from) === from && !this.#builder.isFull) {
      const second = secondOf(maxTimestamp);
      for (let at = 0; at < entries.length; at += FIELDS) {
        (entries[at + OFFSET] as number) += from;
        entries[at + SECOND] = second;
      }
      this.#builder.add({ from, to: lastOffset + 1 }, entries, sizeBytes);
    }
  }

  /** Answers from memory. False means that no record has one of the hashes. After true, `find` decides. */
  mayHave(hashes: readonly number[], query: NameQuery): boolean {
    return (
      this.isClosed ||
      this.coveredTo(query.from) < this.#log.logEndOffset ||
      this.#partsFor(query).some((part) => hashes.some((hash) => part.mayHave(hash)))
    );
  }

  /**
   * Resolves to the offsets of all records that were appended before the call and have one of the hashes.
   * @throws MillraceError
   */
  async find(hashes: readonly number[], query: NameQuery): Promise<Matches> {
    const { logEndOffset } = this.#log;
    for (let rebuilds = 0; ; rebuilds++) {
      while (this.coveredTo(query.from) < Math.min(logEndOffset, this.#log.logEndOffset)) {
        await this.cover(query.from);
      }
      this.#assertOpen();
      const bounded = { ...query, from: Math.max(query.from, this.#source.startOffset()) };
      const outcomes = await Promise.allSettled(
        this.#partsFor(bounded).map(async (part) => await part.find(hashes, bounded)),
      );
      if (outcomes.every((outcome) => outcome.status === "fulfilled")) {
        return joinMatches(
          outcomes.map(({ value }) => value),
          query.limit,
        );
      }
      for (const { reason } of outcomes.filter((outcome) => outcome.status === "rejected")) {
        this.#discardOrThrow(reason, rebuilds);
      }
    }
  }

  /**
   * Resolves to the highest offset below `before` that has the hash. It indexes older records only
   * if the newer ones lack the hash.
   * @throws MillraceError
   */
  async findLast(hash: number, before: number): Promise<number | undefined> {
    for (let end = before, rebuilds = 0; ;) {
      end = Math.min(end, this.#log.logEndOffset);
      if (end <= this.#source.startOffset()) {
        return undefined;
      }
      this.#assertOpen();
      const part = this.#store.parts.all.findLast(({ from }) => from < end);
      if (part === undefined || part.to < end) {
        const { logStartOffset } = this.#log;
        await this.cover(Math.max(part?.to ?? 0, logStartOffset < end ? logStartOffset : 0));
        continue;
      }
      try {
        const offset = part.mayHave(hash) ? await part.findLast(hash, end) : undefined;
        if (offset !== undefined) {
          return offset;
        }
        end = part.from;
      } catch (error) {
        this.#discardOrThrow(error, rebuilds++);
      }
    }
  }

  /** Returns how many names of a kind are indexed since a time, and roughly how old they are. */
  ages(kind: number, query: NameQuery): NameAge[] {
    return this.#partsFor(query)
      .flatMap((part) => part.ages(kind))
      .filter(({ timeMs }) => timeMs >= query.sinceMs);
  }

  /** Indexes the flushed records on this disk from `from` on, in the background. Never rejects. */
  follow(from: number): Promise<void> {
    const { stalls } = this.#context.runtime;
    const work = { operation: "updating a name index", subject: logName(this.#log) };
    this.#following ??= this.#builder
      .follow(from)
      .then(
        () => stalls?.resolved(work),
        (error: unknown) => stalls?.retrying(work, error),
      )
      .finally(() => {
        this.#following = undefined;
      });
    return this.#following;
  }

  /** Drops what retention has overtaken, stores the idle tables, and merges. Never rejects. */
  async maintain(): Promise<void> {
    const store = this.#store;
    store.parts.dropBefore(this.#source.startOffset());
    this.#dropCompactedRun();
    for (const table of store.parts.tables) {
      table.isSealed ||= this.#lastEnds.get(table) === table.to && isWorthAFile(table);
      this.#lastEnds.set(table, table.to);
    }
    await Promise.allSettled([store.storeSealed(), store.merge()]);
  }

  /** Turns the tables into runs. */
  storeTables(isWanted: (table: NameTable) => boolean = () => true): Promise<void> {
    for (const table of this.#store.parts.tables.filter(isWanted)) {
      table.isSealed = true;
    }
    return this.#store.storeSealed();
  }

  cutTo(end: number): void {
    this.#store.cutTo(end);
  }

  async close({ keepsFiles }: { readonly keepsFiles: boolean }): Promise<void> {
    if (keepsFiles && this.#log.state === "online") {
      // After a failure the next start reads these records again.
      await this.storeTables(isWorthAFile).catch(() => undefined);
    }
    await this.#store.close();
  }

  #assertOpen(): void {
    if (this.isClosed) {
      throw new MillraceError("KAFKA_STORAGE_ERROR", "the log is closed");
    }
  }

  #discardOrThrow(failure: unknown, rebuilds: number): void {
    if (!(failure instanceof RunDamage) || rebuilds === REBUILDS_MAX) {
      throw this.#failure(failure);
    }
    this.#store.discard(failure);
  }

  /** Merges keep the names of compacted records, so without this the index would grow for ever. */
  #dropCompactedRun(): void {
    const log = this.#log;
    const { parts } = this.#store;
    const stale = parts.runs.find(({ count, from, to }) => {
      // Well compressed records can be smaller than their entries, and are not indexed twice.
      const bytes = Math.min(count, to - this.#rebuiltTo) * ENTRY_BYTES;
      return (
        to <= log.cleanedTo &&
        bytes >= STALE_RUN_BYTES_MIN &&
        bytes > STALE_RUN_FACTOR * log.availableBytes(from, to)
      );
    });
    if (stale !== undefined) {
      this.#rebuiltTo = stale.to;
      parts.replace([stale], []);
    }
  }

  #partsFor({ from, sinceMs }: NameQuery): IndexPart[] {
    const since = secondOf(sinceMs);
    return this.#store.parts.all.filter(
      (part) => part.count > 0 && part.to > from && part.maxSecond >= since,
    );
  }

  #failure(cause: unknown): MillraceError {
    const message = `the name index of ${logName(this.#log)} cannot be read: ${reasonOf(cause)}`;
    return isMillraceError(cause)
      ? cause
      : new MillraceError("KAFKA_STORAGE_ERROR", message, { cause });
  }
}

const isWorthAFile = ({ logBytes }: NameTable): boolean => logBytes >= STORED_LOG_BYTES_MIN;

function joinMatches(lists: readonly Matches[], limit: number): Matches {
  const joined: Matches = new Map();
  for (const matches of lists) {
    for (const [place, offsets] of matches) {
      joined.set(place, joined.get(place)?.concat(offsets).slice(0, limit) ?? offsets);
    }
  }
  return joined;
}
