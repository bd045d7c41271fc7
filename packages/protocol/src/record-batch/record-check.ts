// The walk over the records that a client sent: lengths, deltas and timestamps, no values. In as
// many steps as the caller likes, since a small compressed batch may hold millions of records.

import { ProtocolError, type WireErrorName } from "../errors.js";
import type { TimestampMs } from "../ids.js";
import { walkRecordHeaders } from "./decode.js";
import type { BatchHeader } from "./header.js";
import type { EncodedHeaders } from "./record-id-reader.js";
import {
  collectKeyNames,
  collectNames,
  isBehindNameKey,
  type NameHeaders,
  type RecordNameCollector,
  readNameHeaders,
} from "./record-names.js";
import { tooOldText } from "./untimely.js";
import { VarintReader } from "./varint.js";

export interface RecordLimits {
  /** Compacted topics: a record without a key is refused. */
  readonly requireKeys?: boolean | undefined;
  /** The key of each record must begin with one of these; absent: with anything. */
  readonly keyPrefixes?: readonly Uint8Array[] | undefined;
  /** Bounds of CreateTime timestamps, inclusive; absent: none. */
  readonly minTimestampMs?: TimestampMs | undefined;
  readonly maxTimestampMs?: TimestampMs | undefined;
  /**
   * The broker's time, if the topic replaces the producer's timestamps. Those may then be anything.
   */
  readonly logAppendTimeMs?: TimestampMs | undefined;
  /** @internal Sees each well-formed record, and may refuse the batch by throwing. */
  readonly visit?: ((record: VisitedRecord) => void) | undefined;
  /** @internal */
  readonly ids?: RecordIdCollector | undefined;
  /** @internal Sees each record's names after `ids` has seen its id. */
  readonly names?: RecordNameCollector | undefined;
  /** @internal Sees the names that only a topic with `key.index` has. */
  readonly keyNames?: RecordNameCollector | undefined;
}

export interface RecordIdCollector {
  /** Gets each record id, whose bytes are valid only during the call. It may throw to refuse the batch. */
  add(id: Uint8Array, record: IdPlace): void;
}

/** The record that has an id, with its headers. */
export interface IdPlace extends EncodedHeaders {
  readonly index: number;
  readonly hasKey: boolean;
}

export interface VisitedRecord {
  /** The record's place in its batch. */
  readonly index: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array | null }>;
}

export function refuse(code: WireErrorName, problem: string): ProtocolError {
  return new ProtocolError(code, `the record batch ${problem}`);
}

export class RecordCheck {
  readonly #header: BatchHeader;
  readonly #reader: VarintReader;
  readonly #limits: RecordLimits;
  #index = 0;
  #maxTimestamp = -1;

  /** `payload`: what follows the header, decompressed. */
  constructor(header: BatchHeader, payload: Uint8Array, limits: RecordLimits) {
    this.#header = header;
    this.#reader = new VarintReader(payload, 0, payload.length);
    this.#limits = limits;
  }

  /** The largest of the records that were checked; -1: none has any. */
  get maxTimestamp(): number {
    return this.#maxTimestamp;
  }

  /**
   * Checks at most `count` further records. True: all are checked and in order.
   * @throws ProtocolError `INVALID_RECORD`, `INVALID_TIMESTAMP`, `TOPIC_AUTHORIZATION_FAILED`
   */
  advance(count = Number.POSITIVE_INFINITY): boolean {
    const reader = this.#reader;
    const { recordCount, baseTimestamp } = this.#header;
    const { keyPrefixes, requireKeys, minTimestampMs = -1, visit } = this.#limits;
    const keepsTimestamps = this.#limits.logAppendTimeMs === undefined;
    const stopAt = Math.min(recordCount, this.#index + count);
    let maxTimestamp = this.#maxTimestamp;
    for (let index = this.#index; index < stopAt; index++) {
      const length = reader.readInt();
      const end = reader.position + length;
      if (reader.isMalformed || length < 6 || end > reader.end) {
        throw refuse("INVALID_RECORD", `has a record (${index}) whose length does not fit`);
      }
      reader.position++;
      const timestamp = baseTimestamp + reader.readLong();
      if (reader.readInt() !== index) {
        throw refuse("INVALID_RECORD", `has a record (${index}) with a wrong offset delta`);
      }
      if (keepsTimestamps && timestamp !== -1 && timestamp < Math.max(0, minTimestampMs)) {
        throw refuse("INVALID_TIMESTAMP", tooOldText(index, timestamp, minTimestampMs));
      }
      maxTimestamp = Math.max(maxTimestamp, timestamp);
      const keyLength = walkField(reader, end, index);
      if (keyPrefixes !== undefined && !hasPrefix(reader, keyLength, keyPrefixes)) {
        throw refuse(
          "TOPIC_AUTHORIZATION_FAILED",
          `has a record (${index}) whose key lacks a prefix that this token allows`,
        );
      }
      if (keyLength < 0 && requireKeys === true) {
        throw refuse(
          "INVALID_RECORD",
          `has a record (${index}) without a key; the topic is compacted`,
        );
      }
      const keyEnd = reader.position;
      const valueLength = walkField(reader, end, index);
      const valueEnd = reader.position;
      const hasId = walkHeaders(reader, end, index);
      if (reader.isMalformed || reader.position !== end) {
        throw refuse(
          "INVALID_RECORD",
          `has a record (${index}) whose parts do not fill its length`,
        );
      }
      const named = hasId ? this.#collectId(index, valueEnd, keyLength >= 0) : undefined;
      this.#collectKey(index, keyEnd, keyLength, named);
      visit?.({
        index,
        key: fieldBefore(reader, keyEnd, keyLength),
        value: fieldBefore(reader, valueEnd, valueLength),
        headers: walkRecordHeaders({ bytes: reader.bytes, start: valueEnd, end, offset: index }),
      });
    }
    this.#index = stopAt;
    this.#maxTimestamp = maxTimestamp;
    return this.#isAtEnd();
  }

  #collectKey(index: number, end: number, length: number, headers: NameHeaders | undefined): void {
    const { keyNames } = this.#limits;
    if (keyNames !== undefined && length >= 0) {
      collectKeyNames(this.#reader.bytes.subarray(end - length, end), headers, index, keyNames);
    }
  }

  #collectId(index: number, start: number, hasKey: boolean): NameHeaders {
    const { bytes, position: end } = this.#reader;
    const headers = readNameHeaders(bytes, start, end);
    const { id, isCopy } = headers;
    if (id !== undefined && !isCopy) {
      this.#limits.ids?.add(id, { index, hasKey, bytes, start, end });
    }
    if (this.#limits.names !== undefined) {
      collectNames(headers, index, this.#limits.names);
    }
    return headers;
  }

  #isAtEnd(): boolean {
    if (this.#index < this.#header.recordCount) {
      return false;
    }
    if (this.#reader.position !== this.#reader.end) {
      throw refuse("INVALID_RECORD", "has bytes behind its last record");
    }
    return true;
  }
}

const fieldBefore = ({ bytes }: VarintReader, end: number, length: number): Uint8Array | null =>
  length < 0 ? null : bytes.subarray(end - length, end);

/** Whether the key that ends here begins with one of the prefixes. */
function hasPrefix(
  { bytes, position }: VarintReader,
  keyLength: number,
  prefixes: readonly Uint8Array[],
): boolean {
  const start = position - keyLength;
  return prefixes.some(
    (prefix) =>
      prefix.length <= keyLength && prefix.every((byte, index) => bytes[start + index] === byte),
  );
}

/** Skips a key or value; returns its length, -1 for null. */
function walkField(reader: VarintReader, end: number, index: number): number {
  const length = reader.readInt();
  if (length < -1 || length > end - reader.position) {
    throw refuse("INVALID_RECORD", `has a record (${index}) with a length that does not fit`);
  }
  if (length > 0) {
    reader.position += length;
  }
  return length;
}

/** Returns whether one of the headers has a name, such as a record id. */
function walkHeaders(reader: VarintReader, end: number, index: number): boolean {
  const count = reader.readInt();
  if (count < 0 || count * 2 > end - reader.position) {
    throw refuse("INVALID_RECORD", `has a record (${index}) with an impossible header count`);
  }
  let hasId = false;
  for (let header = 0; header < count; header++) {
    const keyLength = walkField(reader, end, index);
    if (keyLength < 0) {
      throw refuse("INVALID_RECORD", `has a record (${index}) with a header without a key`);
    }
    hasId ||= isBehindNameKey(reader, keyLength);
    walkField(reader, end, index);
  }
  return hasId;
}
