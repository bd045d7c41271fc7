// The duplicates of a produced batch. They travel as one byte string, because a response may have
// more of them than a frame has items. Each entry has this layout (big-endian):
//
//    0  index  int32     4  partition  int32     8  offset  int64     16  timestamp  int64
//
// For a reader that has asked for it, the index's highest bit says that the duplicate differs.

import { readInt32, readInt64, writeInt32, writeInt64 } from "./bytes/big-endian.js";
import { murmur2 } from "./bytes/murmur2.js";
import { utf8Of } from "./bytes/utf8.js";
import { BATCH_RECORD_IDS_MAX } from "./headers/record-id.js";
import type { Offset, TimestampMs } from "./ids.js";

/** The stored record that has an id. */
export interface FirstRecord {
  readonly partition: number;
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
  /** Whether its key or value differs from the duplicate's. */
  readonly differs: boolean;
  /** The time that is left of its window. Only its own leader knows it. */
  readonly restMs?: number;
}

/** The first record with each duplicate's id, by the duplicate's index. */
export type Duplicates = ReadonlyMap<number, FirstRecord>;

const PARTITION_AT = 4;
const OFFSET_AT = 8;
const TIMESTAMP_AT = 16;
const ENTRY_BYTES = 24;
const DIFFERS_BIT = 1 << 31;

export const DUPLICATES_BYTES_MAX = BATCH_RECORD_IDS_MAX * ENTRY_BYTES;

export function encodeDuplicates(duplicates: Duplicates): Uint8Array {
  const bytes = new Uint8Array(duplicates.size * ENTRY_BYTES);
  let at = 0;
  for (const [index, { differs, offset, partition, timestamp }] of duplicates) {
    writeInt32(bytes, at, differs ? index | DIFFERS_BIT : index);
    writeInt32(bytes, at + PARTITION_AT, partition);
    writeInt64(bytes, at + OFFSET_AT, offset);
    writeInt64(bytes, at + TIMESTAMP_AT, timestamp);
    at += ENTRY_BYTES;
  }
  return bytes;
}

export function decodeDuplicates(bytes: Uint8Array): Duplicates {
  const duplicates = new Map<number, FirstRecord>();
  for (let at = 0; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    const index = readInt32(bytes, at);
    duplicates.set(index & ~DIFFERS_BIT, {
      partition: readInt32(bytes, at + PARTITION_AT),
      offset: readInt64(bytes, at + OFFSET_AT),
      timestamp: readInt64(bytes, at + TIMESTAMP_AT),
      differs: (index & DIFFERS_BIT) !== 0,
    });
  }
  return duplicates;
}

/** Returns the warning about a duplicate that differs. It names no record, so a client logs it once. */
export const differingDuplicateWarning = (topic: string): string =>
  `topic ${topic} dropped a record as a duplicate, although its key or value differs from the first record with its recordId: give each record its own id, or debounce with replace: true`;

/** Returns the warning about an append whose id its key has with another value. A client logs it once. */
export const differingAppendWarning = (topic: string): string =>
  `topic ${topic} dropped an append as a duplicate, although its last value differs from that of the first append with its appendId: give each command its own id`;

/** Returns the number by which a repeated append's last value is compared with the stored one. */
export const valueChecksum = (value: Uint8Array | string | null): number =>
  value === null ? -1 : murmur2(typeof value === "string" ? utf8Of(value) : value) >>> 0;
