// Follows a partition for its live readers by key. It opens each committed batch once, and wakes only
// the readers of that batch's keys. The newest batches stay in memory for their next reads. A reader
// that is further behind uses the index, and so holds no memory here.

import type { BatchHeader, Offset, RecordBatch } from "@millrace/protocol";
import { Budget, firstIndexWhere } from "@millrace/runtime";
import { type BatchFacts, groupByKey, KeyRecords, type KeySet } from "../log/key-records.js";
import type { SearchStep } from "../log/key-search.js";
import { type LeaderLog, SCAN_BYTES } from "../log/leader-log.js";

/** All feeds together keep this much. */
const RECENT_BYTES_MAX = 16 * 1024 * 1024;
const RECENT_BATCHES_MAX = new Budget("keys.recent.batches", 1_024);
/** The approximate memory of the objects for one record or batch. */
const OBJECT_BYTES = 400;

export interface FeedReader {
  readonly keys: KeySet;
  /** Ends its wait. None of its keys has a record between the start of the wait and this offset. */
  wake(offset: Offset): void;
}

interface RecentBatch {
  readonly endOffset: Offset;
  readonly byKey: ReadonlyMap<string, KeyRecords>;
  readonly sizeBytes: number;
}

export class KeyFeed {
  readonly log: LeaderLog;
  /** The feed has opened all batches before this offset. */
  endOffset: Offset;
  /** Why the feed has stopped, if a read has failed. */
  failure: { readonly error: unknown } | undefined;
  readonly #memory: { bytes: number };
  readonly #unwatch: () => void;
  readonly #byKey = new Map<string, Set<FeedReader>>();
  /** The waiting readers. Some also wait for a transaction to end, or for an offset. */
  readonly #readers = new Set<FeedReader>();
  readonly #conditions = new Map<FeedReader, BatchHeader | Offset>();
  /** All batches with records from `#recentFrom` on. */
  readonly #recent: RecentBatch[] = [];
  #recentFrom: Offset;
  #endAtLastTrim: Offset;
  #logStartOffset: Offset;
  #isReading = false;
  #isClosed = false;

  constructor(log: LeaderLog, memory: { bytes: number }) {
    const { partition } = log;
    this.log = log;
    this.#memory = memory;
    this.endOffset = partition.highWatermark;
    this.#recentFrom = this.endOffset;
    this.#endAtLastTrim = this.endOffset;
    this.#logStartOffset = partition.logStartOffset;
    this.#unwatch = partition.watch(() => this.#onChange());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get readerCount(): number {
    return this.#readers.size;
  }

  /** Returns the keys' records from the offset up to `endOffset`; undefined if they have left memory. */
  recent(keys: KeySet, from: Offset): SearchStep | undefined {
    if (from < this.#recentFrom) {
      return undefined;
    }
    const batches = this.#recent;
    const first = firstIndexWhere(
      batches.length,
      (at) => (batches[at] as RecentBatch).endOffset > from,
    );
    const found: KeyRecords[] = [];
    for (let at = first; at < batches.length; at++) {
      const records = recordsIn(batches[at] as RecentBatch, keys)?.from(from);
      if (records !== undefined && records.records.length > 0) {
        found.push(records);
      }
    }
    return { found, nextOffset: this.endOffset, scannedBytes: 0 };
  }

  /** @param condition also wakes the reader: the end of this batch's transaction, or reaching this offset */
  add(reader: FeedReader, condition: BatchHeader | Offset | undefined): void {
    this.#readers.add(reader);
    if (condition !== undefined) {
      this.#conditions.set(reader, condition);
    }
    for (const name of reader.keys.byName.keys()) {
      this.#byKey.set(name, (this.#byKey.get(name) ?? new Set()).add(reader));
    }
  }

  remove(reader: FeedReader): void {
    this.#readers.delete(reader);
    this.#conditions.delete(reader);
    for (const name of reader.keys.byName.keys()) {
      const readers = this.#byKey.get(name);
      if (readers?.delete(reader) === true && readers.size === 0) {
        this.#byKey.delete(name);
      }
    }
  }

  /** Frees the batches that it had at the previous call. */
  trim(): void {
    this.#dropWhile(({ endOffset }) => endOffset <= this.#endAtLastTrim);
    this.#endAtLastTrim = this.endOffset;
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch();
    this.#dropWhile(() => true);
    this.#wake(this.#readers);
  }

  #onChange(): void {
    const { isCurrent, partition, runtime } = this.log;
    if (!isCurrent || partition.logStartOffset > this.endOffset) {
      this.close();
      return;
    }
    if (partition.logStartOffset > this.#logStartOffset) {
      // The clients of quiet keys need their new positions, or another leader would report a gap.
      this.#logStartOffset = partition.logStartOffset;
      this.#wake(this.#readers);
    }
    this.#checkConditions();
    if (!this.#isReading && this.endOffset < partition.highWatermark) {
      this.#isReading = true;
      // The producer gets its response first.
      runtime.clock.defer(() => void this.#read());
    }
  }

  async #read(): Promise<void> {
    const range = {
      from: this.endOffset,
      to: this.log.partition.highWatermark,
      maxBytes: SCAN_BYTES.limit,
    };
    try {
      await this.log.scan(range, (facts, batch) => this.#open(facts, batch));
      this.#isReading = false;
      if (!this.#isClosed) {
        this.#onChange();
      }
    } catch (error) {
      this.failure = { error };
      this.close();
    }
  }

  #open(facts: BatchFacts, batch: RecordBatch | undefined): void {
    const endOffset = facts.header.lastOffset + 1;
    if (this.#isClosed) {
      return;
    }
    if (batch !== undefined) {
      const byKey = groupByKey(facts, batch);
      const sizeBytes = batch.payload.length + (1 + facts.header.recordCount) * OBJECT_BYTES;
      this.#dropWhile(
        () =>
          this.#memory.bytes + sizeBytes > RECENT_BYTES_MAX ||
          this.#recent.length >= RECENT_BATCHES_MAX.limit,
      );
      this.#recent.push({ endOffset, byKey, sizeBytes });
      this.#memory.bytes += sizeBytes;
      for (const name of byKey.keys()) {
        this.#wake(this.#byKey.get(name));
      }
    }
    this.endOffset = endOffset;
  }

  #checkConditions(): void {
    for (const [reader, condition] of this.#conditions) {
      if (
        typeof condition === "number" ? condition <= this.endOffset : !this.log.isOpen(condition)
      ) {
        this.#wake([reader]);
      }
    }
  }

  #wake(readers: Iterable<FeedReader> = []): void {
    for (const reader of readers) {
      this.remove(reader);
      reader.wake(this.endOffset);
    }
  }

  #dropWhile(isDropped: (oldest: RecentBatch) => boolean): void {
    for (let oldest = this.#recent[0]; oldest && isDropped(oldest); oldest = this.#recent[0]) {
      this.#recent.shift();
      this.#recentFrom = oldest.endOffset;
      this.#memory.bytes -= oldest.sizeBytes;
    }
  }
}

function recordsIn({ byKey }: RecentBatch, { byName }: KeySet): KeyRecords | undefined {
  const groups: KeyRecords[] = [];
  for (const name of (byName.size <= byKey.size ? byName : byKey).keys()) {
    const group = byKey.get(name);
    if (group !== undefined && byName.has(name)) {
      groups.push(group);
    }
  }
  const [first] = groups;
  if (first === undefined || groups.length === 1) {
    return first;
  }
  const records = groups.flatMap((group) => group.records);
  return new KeyRecords(
    first.batch,
    records.sort((one, other) => one.offset - other.offset),
  );
}
