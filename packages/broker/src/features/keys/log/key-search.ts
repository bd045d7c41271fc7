// Finds the records of keys. The name index gives offsets, and each is confirmed in the log, because
// hashes collide and compaction removes records. Without `key.index` the log is scanned.

import type { Offset, RecordBatch } from "@millrace/protocol";
import { appendName, lacksRecords, nameKinds } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { KeyedSemaphore } from "../../../util/keyed-semaphore.js";
import { sameBytes } from "../../../util/same-bytes.js";
import {
  appendIdOf,
  type BatchFacts,
  isEvent,
  KeyRecords,
  type KeySet,
  type PlacedRecord,
} from "./key-records.js";
import { askIndex } from "./key-waits.js";
import {
  KEY_WAIT_TIMEOUT_MS,
  type LeaderLog,
  type OpenTransactions,
  SCAN_BYTES,
} from "./leader-log.js";

/** One step asks the index for this many offsets of each key. */
const PAGE_OFFSETS = new Budget("keys.search.offsets", 256);
/** The reads of one step that overlap. The thread pool's other threads stay free for syncs. */
const READS_AT_ONCE = 4;
/** The same for the object store, whose reads take no thread and have a long latency. */
const DOWNLOADS_AT_ONCE = 8;
/** A step ends when it has read this much of the log. */
const STEP_BYTES = new Budget("keys.search.bytes", 1024 * 1024);

/** One request can look up a thousand keys, and each look-up holds a whole batch. */
const BATCHES_AT_ONCE = new Budget("keys.search.batches", 16);

export interface SearchStep {
  /** In the order of the log, and none without records. Their transactions may be open or aborted. */
  readonly found: readonly KeyRecords[];
  /** The step has found all records before this offset. */
  readonly nextOffset: Offset;
  /** The bytes that were read for lack of an index. */
  readonly scannedBytes: number;
}

export interface Head {
  readonly batch: BatchFacts;
  readonly record: PlacedRecord;
}

export interface LastBatch extends Head {
  /** The key's events in the batch, up to and including `record`. Those that are not `wanted` may be missing. */
  readonly events: PlacedRecord[];
}

/** Takes the records that a reader needs from a batch. */
type Picker = (batch: RecordBatch) => PlacedRecord[];

interface BackwardOptions {
  readonly isSkipped?: (batch: BatchFacts) => boolean;
  /** The number of records that the caller will ask for, in this call and the next ones. */
  readonly wanted?: number;
}

export class KeySearch {
  readonly #log: LeaderLog;
  readonly #keys: KeySet;
  readonly #indexTimeoutMs: number;
  #lastGapOffset: Offset = -1;
  /** The distance between the first and the last offset of the batch that was read last. */
  #batchOffsets = Number.POSITIVE_INFINITY;
  /** The batches that a search backwards has read ahead, by the offset in the index. */
  #readAhead: Map<Offset, KeyRecords> | undefined;

  /** @param indexTimeoutMs how long to wait for an index that is being built */
  constructor(log: LeaderLog, keys: KeySet, indexTimeoutMs: number = KEY_WAIT_TIMEOUT_MS) {
    this.#log = log;
    this.#keys = keys;
    this.#indexTimeoutMs = indexTimeoutMs;
  }

  /**
   * Searches a bounded part of the range, from its start.
   * @param to the end of a batch
   * @param wanted the number of records that the caller can use
   */
  step(from: Offset, to: Offset, wanted: number = Number.POSITIVE_INFINITY): Promise<SearchStep> {
    return this.#log.partition.log.config.hasKeyIndex
      ? this.#lookUp(from, to, Math.min(wanted, PAGE_OFFSETS.limit))
      : this.#scan(from, to);
  }

  /** Resolves to the last event of the only key below `before`. It passes over aborted records. */
  async last(
    before: Offset,
    { isSkipped, wanted = 1 }: BackwardOptions = {},
  ): Promise<LastBatch | undefined> {
    const { partition } = this.#log;
    const [hash = 0] = this.#hashes;
    for (let end = before; ;) {
      const offset = await this.#askIndex(0, () => partition.names.index.findLast(hash, end));
      if (offset === undefined || offset < partition.logStartOffset) {
        return undefined;
      }
      if (wanted > 1 && partition.wholeLog.isRemote(offset) && !this.#readAhead?.has(offset)) {
        await this.#readBackFrom(offset, hash, Math.min(wanted, DOWNLOADS_AT_ONCE));
      }
      const pick = wanted === 1 ? this.#eventAt(offset) : undefined;
      const found = this.#readAhead?.get(offset) ?? (await this.#at(offset, pick));
      const { batch, records } = found.events(partition.topic);
      const events = records.filter(
        (each) => each.offset < end && each.offset >= partition.logStartOffset,
      );
      const record = events.at(-1);
      if (record !== undefined && !this.#log.isAborted(batch) && isSkipped?.(batch) !== true) {
        return { batch, events, record };
      }
      end = Math.min(offset, batch.header.baseOffset);
    }
  }

  /** Resolves to the first batch below `before` in which an open transaction has an event of the only key. */
  async firstOpen(before: Offset, open: OpenTransactions): Promise<BatchFacts | undefined> {
    const { logStartOffset, topic } = this.#log.partition;
    const [hash = 0] = this.#hashes;
    const spans = [...open.values()].sort((one, other) => one.firstOffset - other.firstOffset);
    for (let from = logStartOffset; ;) {
      const span = spans.find(({ lastOffset }) => lastOffset >= from);
      from = Math.max(from, span?.firstOffset ?? before);
      const offset = from < before ? await this.#firstOffsetOf(hash, from) : undefined;
      if (span === undefined || offset === undefined || offset >= before) {
        return undefined;
      }
      from = offset;
      if (offset <= span.lastOffset) {
        const { batch, records } = (await this.#at(offset, this.#eventAt(offset))).events(topic);
        if (records.length > 0 && this.#log.isOpen(batch.header, open)) {
          return batch;
        }
        from = batch.header.lastOffset + 1;
      }
    }
  }

  /** Resolves to the last record of the first append with this key and id. Its transaction may be open. */
  async appended(key: Uint8Array, appendId: Uint8Array): Promise<Head | undefined> {
    const { names } = this.#log.partition;
    const hash = names.hashOf(appendName(key, appendId), nameKinds.append);
    for (let from = 0; ;) {
      const offset = await this.#firstOffsetOf(hash, from);
      if (offset === undefined) {
        return undefined;
      }
      const { batch, record } = await this.recordAt(offset);
      const stored = record && appendIdOf(record, batch);
      if (record && stored && sameBytes(stored, appendId) && !this.#log.isAborted(batch)) {
        return { batch, record };
      }
      from = offset + 1;
    }
  }

  /** Resolves to the key's record at the offset, if it has one, and to that batch. */
  async recordAt(offset: Offset): Promise<{ batch: BatchFacts; record: PlacedRecord | undefined }> {
    const { batch, records } = await this.#at(offset, (whole) => this.#keys.pick(whole, [offset]));
    return { batch, record: records.find((each) => each.offset === offset) };
  }

  /** Picks the key's event at the offset. If the record there is none, it picks all of the key's records. */
  #eventAt(offset: Offset): Picker {
    const { topic } = this.#log.partition;
    const isIt = (record: PlacedRecord): boolean =>
      record.offset === offset && isEvent(record, topic);
    return (batch) => {
      const records = this.#keys.pick(batch, [offset]);
      return records.some(isIt) ? records : this.#keys.pick(batch);
    };
  }

  /** Resolves to the keys' records in the batch that has the offset. */
  async #at(offset: Offset, pick: Picker = (batch) => this.#keys.pick(batch)): Promise<KeyRecords> {
    let found: KeyRecords | undefined;
    const { partition } = this.#log;
    partition.reads.keySlots ??= new KeyedSemaphore(BATCHES_AT_ONCE.limit);
    await partition.reads.keySlots.run(
      partition.wholeLog.isRemote(offset) ? "remote" : "local",
      () =>
        this.#log.scan({ from: offset, to: offset + 1, maxBytes: 1 }, (facts, batch) => {
          if (lacksRecords(facts.header)) {
            this.#lastGapOffset = Math.max(this.#lastGapOffset, facts.header.lastOffset);
          }
          found = new KeyRecords(facts, batch === undefined ? [] : pick(batch));
        }),
    );
    return found as KeyRecords;
  }

  /** Whether a look-up has led to a batch that lacks records. */
  get hasMetGap(): boolean {
    return this.#lastGapOffset >= 0;
  }

  /**
   * Resolves to whether the look-ups so far can have missed a record from this offset on, because it
   * has left the log. If it left after it was indexed, a look-up has led to its batch. If it left
   * before, on whichever replica, the index has marked its batch.
   */
  async mayHaveMissed(from: Offset): Promise<boolean> {
    if (from <= this.#lastGapOffset) {
      return true;
    }
    const { names } = this.#log.partition;
    const hash = names.hashOf(new Uint8Array(0), nameKinds.missing);
    return (await this.#firstOffsetOf(hash, from)) !== undefined;
  }

  /** Reads the batches of a key's offsets together: that of `newest`, and those before it. */
  async #readBackFrom(newest: Offset, hash: number, count: number): Promise<void> {
    const { partition } = this.#log;
    const offsets = [newest];
    while (offsets.length < count) {
      const end = offsets.at(-1) as Offset;
      const offset = await this.#askIndex(0, () => partition.names.index.findLast(hash, end));
      if (offset === undefined || offset < partition.logStartOffset) {
        break;
      }
      offsets.push(offset);
    }
    const reads = offsets.map(async (offset) => [offset, await this.#at(offset)] as const);
    this.#readAhead = new Map(await Promise.all(reads));
  }

  async #firstOffsetOf(hash: number, from: Offset): Promise<Offset | undefined> {
    const { index } = this.#log.partition.names;
    const query = { from, sinceMs: 0, limit: 1 };
    return index.mayHave([hash], query)
      ? (await this.#askIndex(from, () => index.find([hash], query))).get(0)?.[0]
      : undefined;
  }

  get #hashes(): number[] {
    const { names } = this.#log.partition;
    return Array.from(this.#keys.byName.values(), (key) => names.hashOf(key, nameKinds.key));
  }

  async #lookUp(from: Offset, to: Offset, limit: number): Promise<SearchStep> {
    const query = { from, sinceMs: 0, limit };
    const matches = await this.#askIndex(from, () =>
      this.#log.partition.names.index.find(this.#hashes, query),
    );
    const lists = [...matches.values()];
    // Behind a full page, that key's offsets are unknown.
    const end = Math.min(to, ...lists.map((list) => (list[limit - 1] ?? to) + 1));
    let offsets = lists
      .flat()
      .filter((offset) => offset < end)
      .sort((one, other) => one - other);
    const found: KeyRecords[] = [];
    let readTo = from;
    for (let bytes = 0; offsets.length > 0 && bytes < STEP_BYTES.limit;) {
      const isRemote = this.#log.partition.wholeLog.isRemote(offsets[0] as Offset);
      const together = isRemote
        ? oneOfEachBatch(offsets, this.#batchOffsets)
        : inSeparateBatches(offsets.slice(0, READS_AT_ONCE), this.#batchOffsets);
      const pick: Picker = (batch) =>
        this.#keys.pick(batch, batch.header.lastOffset < end ? offsets : undefined);
      const batches = await Promise.all(together.map((offset) => this.#at(offset, pick)));
      for (const [at, records] of batches.entries()) {
        const { baseOffset, lastOffset, sizeBytes } = records.batch.header;
        if (at > 0 && (offsets.find((offset) => offset >= readTo) ?? baseOffset) < baseOffset) {
          // A batch was passed over. The later ones wait in the cache for the next round.
          break;
        }
        found.push(records.from(readTo));
        readTo = Math.max(readTo, lastOffset + 1);
        this.#batchOffsets = lastOffset - baseOffset;
        bytes += records.records.reduce((sum, { end: length }) => sum + length, sizeBytes);
      }
      offsets = offsets.filter((offset) => offset >= readTo);
    }
    const nextOffset = offsets.length > 0 ? readTo : Math.max(end, readTo);
    return { found: found.filter(hasRecords), nextOffset, scannedBytes: 0 };
  }

  async #scan(from: Offset, to: Offset): Promise<SearchStep> {
    const found: KeyRecords[] = [];
    let scannedBytes = 0;
    const nextOffset = await this.#log.scan(
      { from, to, maxBytes: SCAN_BYTES.limit },
      (facts, batch) => {
        scannedBytes += facts.header.sizeBytes;
        if (batch !== undefined) {
          found.push(new KeyRecords(facts, this.#keys.pick(batch)).from(from));
        }
      },
    );
    return { found: found.filter(hasRecords), nextOffset, scannedBytes };
  }

  async #askIndex<T>(from: Offset, lookUp: () => Promise<T>): Promise<T> {
    try {
      return await askIndex(this.#log, { from, timeoutMs: this.#indexTimeoutMs }, lookUp);
    } finally {
      this.#log.assertCurrent();
    }
  }
}

const hasRecords = ({ records }: KeyRecords): boolean => records.length > 0;

/** Returns the offsets for one round of downloads, without those that likely share the batch of the one before. */
function oneOfEachBatch(offsets: readonly Offset[], batchOffsets: number): Offset[] {
  const chosen = offsets.slice(0, 1);
  for (const offset of offsets) {
    if (
      offset - (chosen.at(-1) as Offset) > batchOffsets &&
      chosen.push(offset) === DOWNLOADS_AT_ONCE
    ) {
      break;
    }
  }
  return chosen;
}

/** Returns the first offsets, as long as they lie further apart than those of the last batch did. */
function inSeparateBatches(first: Offset[], batchOffsets: number): Offset[] {
  const near = first.findIndex(
    (offset, at) => at > 0 && offset - (first[at - 1] as Offset) <= batchOffsets,
  );
  return near < 0 ? first : first.slice(0, near);
}
