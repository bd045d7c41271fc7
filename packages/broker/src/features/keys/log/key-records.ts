// The records that one stored batch has for some keys. They are copies, so they outlive the read.

import {
  APPEND_ID_HEADER,
  type BatchHeader,
  countsFor,
  cutBatch,
  keyLimits,
  keyName,
  type Offset,
  ownsAppendId,
  type RecordBatch,
  RecordWalker,
  readers,
  readRecordHeaders,
  type VersionedRecord,
  visitRecords,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { AbortedBatches } from "../../../partitions/whole-log.js";

/** The place of a record's parts in `bytes`. */
export interface PlacedRecord extends VersionedRecord {
  readonly start: number;
  readonly valueStart: number;
  readonly valueLength: number;
  readonly headersStart: number;
}

/** A stored batch without its records. */
export interface BatchFacts {
  readonly header: BatchHeader;
  readonly headerBytes: Uint8Array;
  /** The log forgets aborted transactions with their records, so these lists are from before the read. */
  readonly aborted: readonly (AbortedBatches | undefined)[];
}

/** Returns whether a record belongs to its key's history. */
export const isEvent = (record: PlacedRecord, topic: string): boolean =>
  countsFor(readers.history, record, topic);

export class KeyRecords {
  readonly batch: BatchFacts;
  readonly records: PlacedRecord[];
  #encoded: Uint8Array | undefined;
  #events: KeyRecords | undefined;

  constructor(batch: BatchFacts, records: PlacedRecord[]) {
    this.batch = batch;
    this.records = records;
  }

  /** Returns at most `limit` records from the offset on. */
  from(offset: Offset, limit: number = Number.POSITIVE_INFINITY): KeyRecords {
    const { batch, records } = this;
    return offset <= batch.header.baseOffset && records.length <= limit
      ? this
      : new KeyRecords(batch, records.filter((record) => record.offset >= offset).slice(0, limit));
  }

  /** Returns the records that belong to their keys' histories. Readers of the same key share the result. */
  events(topic: string): KeyRecords {
    if (this.#events === undefined) {
      const events = this.records.filter((record) => isEvent(record, topic));
      this.#events =
        events.length === this.records.length ? this : new KeyRecords(this.batch, events);
    }
    return this.#events;
  }

  /** Returns the batch with only these records. Readers of the same key share the result. */
  encode(compute: Compute): Uint8Array {
    if (this.#encoded === undefined) {
      const parts = this.records.map(({ bytes, end, start }) => bytes.subarray(start, end));
      this.#encoded = cutBatch(
        this.batch.headerBytes,
        { parts, recordCount: parts.length },
        compute,
      );
    }
    return this.#encoded;
  }
}

/** Returns the batches that have events, each with only those. */
export const eventsIn = (found: readonly KeyRecords[], topic: string): KeyRecords[] =>
  found.map((each) => each.events(topic)).filter(({ records }) => records.length > 0);

/** The keys that a reader wants. */
export class KeySet {
  /** The keys by their `keyName`. */
  readonly byName: ReadonlyMap<string, Uint8Array>;
  readonly #only: Uint8Array | undefined;

  constructor(keys: readonly Uint8Array[]) {
    this.byName = new Map(keys.map((key) => [keyName(key), key]));
    this.#only = keys.length === 1 ? keys[0] : undefined;
  }

  /**
   * Returns copies of the batch's records with one of the keys.
   * @param offsets ascending; if given, records at other offsets may be left out
   */
  pick(batch: RecordBatch, offsets?: readonly Offset[]): PlacedRecord[] {
    const records: PlacedRecord[] = [];
    visitRecords(batch, offsets, (record) => {
      if (this.#has(record)) {
        const copy = new Uint8Array(record.bytes.subarray(record.start, record.end));
        records.push(placed(record, copy, record.start));
      }
    });
    return records;
  }

  #has(record: RecordWalker): boolean {
    const key = this.#only;
    if (key === undefined) {
      const name = nameOfKey(record);
      return name !== undefined && this.byName.has(name);
    }
    if (record.keyLength !== key.length) {
      return false;
    }
    // Keys often share their beginning, so the comparison starts at their end.
    let at = key.length - 1;
    while (at >= 0 && record.bytes[record.keyStart + at] === key[at]) {
      at--;
    }
    return at < 0;
  }
}

/** Returns all records of a batch by their `keyName`, as views of one copy. */
export function groupByKey(
  facts: BatchFacts,
  { header, payload }: RecordBatch,
): Map<string, KeyRecords> {
  const groups = new Map<string, KeyRecords>();
  const copy = new Uint8Array(payload);
  for (const walker = new RecordWalker(header, copy); walker.next();) {
    const name = nameOfKey(walker);
    if (name !== undefined) {
      const group = groups.get(name) ?? new KeyRecords(facts, []);
      group.records.push(placed(walker, copy, 0));
      groups.set(name, group);
    }
  }
  return groups;
}

/** Returns the record's own append id, and undefined for a copy. */
export function appendIdOf(
  { bytes, end, headersStart: start, offset }: PlacedRecord,
  { header }: BatchFacts,
): Uint8Array | undefined {
  const headers = readRecordHeaders({ bytes, start, end, offset });
  const id = headers.findLast(({ key }) => key === APPEND_ID_HEADER)?.value ?? undefined;
  return ownsAppendId(headers, header) ? id : undefined;
}

/** Returns undefined for a key that no request can ask for. */
const nameOfKey = ({ bytes, keyLength, keyStart }: RecordWalker): string | undefined =>
  keyLength < 0 || keyLength > keyLimits.keyBytes
    ? undefined
    : keyName(bytes.subarray(keyStart, keyStart + keyLength));

/** @param shift the place in the payload at which `bytes` begin */
const placed = (record: RecordWalker, bytes: Uint8Array, shift: number): PlacedRecord => ({
  bytes,
  start: record.start - shift,
  keyStart: record.keyStart - shift,
  keyLength: record.keyLength,
  valueStart: record.valueStart - shift,
  valueLength: record.valueLength,
  headersStart: record.valueStart + Math.max(0, record.valueLength) - shift,
  end: record.end - shift,
  offset: record.offset,
  timestamp: record.timestamp,
});
