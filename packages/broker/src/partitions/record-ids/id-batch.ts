// The record ids of one batch, and the batch without its duplicates.

import {
  type BatchHeader,
  compactedBatch,
  emptiedBatch,
  type Offset,
  ProtocolError,
  RECORD_BATCH_HEADER_BYTES,
  type RecordBatch,
  RecordWalker,
  readBatch,
  type TimestampMs,
} from "@millrace/protocol";
import {
  BATCH_RECORD_IDS_MAX,
  joined,
  RECORD_ID_BYTES_MAX,
  type RecordIdCollector,
  readRecordId,
} from "@millrace/protocol/internal";
import type { Compute } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../compressed-contents.js";
import type { BrokerIds } from "./broker-ids.js";

/** Collects the ids of a produced batch while it is validated. */
export class SentIds implements RecordIdCollector {
  /** The hash of each id, by its record's index; undefined for a batch without ids. */
  hashes: Map<number, number> | undefined;
  /** Whether a record has an id and no key. */
  hasKeyless = false;
  readonly #broker: BrokerIds;

  constructor(broker: BrokerIds) {
    this.#broker = broker;
  }

  add(index: number, id: Uint8Array, hasKey: boolean): void {
    if (id.length === 0 || id.length > RECORD_ID_BYTES_MAX) {
      const message = `the id of record ${index} in the batch has ${id.length} bytes; a record id takes 1 to ${RECORD_ID_BYTES_MAX}`;
      throw new ProtocolError("INVALID_RECORD", message);
    }
    this.hashes ??= new Map();
    if (this.hashes.size === BATCH_RECORD_IDS_MAX) {
      const message = `a batch takes ${BATCH_RECORD_IDS_MAX} record ids: send fewer records at once`;
      throw new ProtocolError("MESSAGE_TOO_LARGE", message);
    }
    this.hashes.set(index, this.#broker.hash(id));
    this.hasKeyless ||= !hasKey;
  }
}

export interface IdRecord {
  /** A view of the batch's payload. */
  readonly id: Uint8Array;
  /** In a batch that is not appended yet, the record's index. */
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
}

export const unpack = (bytes: Uint8Array, compute: Compute): RecordBatch | Promise<RecordBatch> =>
  readBatch(bytes, 0, { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX });

/** Returns the records that have an id of their own. */
export function idRecordsOf({ header, payload }: RecordBatch): IdRecord[] {
  const records: IdRecord[] = [];
  for (const walker = new RecordWalker(header, payload); walker.next(); ) {
    const { end, offset, timestamp, valueLength, valueStart } = walker;
    const id = readRecordId(payload, valueStart + Math.max(0, valueLength), end);
    if (id !== undefined) {
      records.push({ id, offset, timestamp });
    }
  }
  return records;
}

export const isSameId = (one: Uint8Array, other: Uint8Array): boolean =>
  one.length === other.length && one.every((byte, at) => byte === other[at]);

/** Returns, by index, the first record for each record that repeats an id within its batch. */
export function repeatsAmong(records: readonly IdRecord[]): Map<number, IdRecord> {
  const firsts = new Map<string, IdRecord>();
  const repeats = new Map<number, IdRecord>();
  for (const record of records) {
    const text: string = Reflect.apply(String.fromCharCode, undefined, record.id);
    const first = firsts.get(text);
    if (first === undefined) {
      firsts.set(text, record);
    } else {
      repeats.set(record.offset, first);
    }
  }
  return repeats;
}

/** Returns the batch with gaps for the dropped indexes. Its sequence numbers and its codec stay. */
export async function withGaps(
  bytes: Uint8Array,
  { header, payload }: { readonly header: BatchHeader; readonly payload: Uint8Array },
  { compute, dropped }: { readonly compute: Compute; readonly dropped: ReadonlySet<number> },
): Promise<Uint8Array> {
  const kept: Uint8Array[] = [];
  let maxTimestamp = -1;
  for (const walker = new RecordWalker(header, payload); walker.next(); ) {
    if (!dropped.has(walker.offset)) {
      kept.push(payload.subarray(walker.start, walker.end));
      maxTimestamp = Math.max(maxTimestamp, walker.timestamp);
    }
  }
  if (kept.length === 0) {
    return emptiedBatch(new Uint8Array(bytes.subarray(0, RECORD_BATCH_HEADER_BYTES)), compute);
  }
  const plain = joined(kept);
  const records = {
    payload: header.codec === "none" ? plain : await compute.compress(header.codec, plain),
    recordCount: kept.length,
    // On a topic with LogAppendTime the records' own timestamps may be anything.
    maxTimestamp: Math.min(maxTimestamp, header.maxTimestamp),
  };
  return compactedBatch(bytes, records, compute);
}
