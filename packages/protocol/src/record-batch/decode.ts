// Reading records as objects. Decoding is lazy: stepping from record to record reads a few varints
// and skips the rest; keys, values and headers become views when they are asked for.

import { type Compute, ComputeError, decodeUtf8 } from "@millrace/runtime";
import { ProtocolError } from "../errors.js";
import type { Offset, TimestampMs } from "../ids.js";
import { type BatchHeader, readBatchHeader } from "./header.js";
import { RECORDS_AT } from "./layout.js";
import type { DecodedRecord, RecordHeader } from "./record.js";
import { RecordWalker } from "./record-walker.js";
import { VarintReader } from "./varint.js";

function corrupt(offset: Offset, problem: string): ProtocolError {
  return new ProtocolError("CORRUPT_MESSAGE", `the record at offset ${offset} ${problem}`, {
    details: { offset },
  });
}

/** Where the headers of a record lie: their count first. */
export interface HeadersPlace {
  readonly bytes: Uint8Array;
  readonly start: number;
  /** Behind the record. */
  readonly end: number;
  /** The record's, for errors. */
  readonly offset: Offset;
}

/**
 * The headers of one record.
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function readRecordHeaders({ bytes, start, end, offset }: HeadersPlace): RecordHeader[] {
  const reader = new VarintReader(bytes, start, end);
  const count = readHeaderCount(reader, offset);
  if (count === 0) {
    return [];
  }
  const headers: RecordHeader[] = [];
  for (let index = 0; index < count; index++) {
    headers.push({ key: readHeaderName(reader, index, offset), value: readField(reader, offset) });
  }
  return headers;
}

/**
 * The value of the record's last header of this name, as text; null if it has none, or that has no value.
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function readRecordHeader(
  { bytes, start, end, offset }: HeadersPlace,
  name: string,
): string | null {
  const reader = new VarintReader(bytes, start, end);
  let valueEnd = 0;
  let length = -1;
  for (let index = 0, count = readHeaderCount(reader, offset); index < count; index++) {
    const isWanted = readHeaderName(reader, index, offset) === name;
    const passed = passField(reader, offset);
    if (isWanted) {
      valueEnd = reader.position;
      length = passed;
    }
  }
  return length < 0 ? null : decodeUtf8(bytes, valueEnd - length, valueEnd);
}

/** The names of the last record's first headers. The next record mostly has the same ones. */
const lastNames: string[] = [];
const LAST_NAMES_MAX = 32;
const SHORT_NAME_MAX = 64;

function readHeaderName(reader: VarintReader, index: number, offset: Offset): string {
  const { bytes, position } = reader;
  const last = lastNames[index] ?? "";
  let isSame =
    reader.readInt() === last.length &&
    !reader.isMalformed &&
    last.length <= reader.end - reader.position;
  for (let at = 0; isSame && at < last.length; at++) {
    const code = last.charCodeAt(at);
    isSame = code < 0x80 && bytes[reader.position + at] === code;
  }
  if (isSame) {
    reader.position += last.length;
    return last;
  }
  reader.position = position;
  const key = readHeaderKey(reader, offset);
  const name = decodeUtf8(key, 0, key.length);
  if (index < LAST_NAMES_MAX) {
    lastNames[index] = name.length <= SHORT_NAME_MAX ? name : "";
  }
  return name;
}

/**
 * Yields the headers one by one, since a record can have millions. The keys stay bytes.
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function* walkRecordHeaders({
  bytes,
  start,
  end,
  offset,
}: HeadersPlace): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array | null }> {
  const reader = new VarintReader(bytes, start, end);
  for (let left = readHeaderCount(reader, offset); left > 0; left--) {
    yield { key: readHeaderKey(reader, offset), value: readField(reader, offset) };
  }
}

function readHeaderCount(reader: VarintReader, offset: Offset): number {
  const count = reader.readInt();
  // A header takes two bytes at least.
  if (reader.isMalformed || count < 0 || count * 2 > reader.end - reader.position) {
    throw corrupt(offset, "has an impossible number of headers");
  }
  return count;
}

function readHeaderKey(reader: VarintReader, offset: Offset): Uint8Array {
  const key = readField(reader, offset);
  if (key === null) {
    throw corrupt(offset, "has a header without a key");
  }
  return key;
}

/** Moves behind a field, and returns its length; -1 for null. */
function passField(reader: VarintReader, offset: Offset): number {
  const length = reader.readInt();
  if (reader.isMalformed || length < -1 || length > reader.end - reader.position) {
    throw corrupt(offset, "has a length that does not fit");
  }
  reader.position += Math.max(0, length);
  return length;
}

function readField(reader: VarintReader, offset: Offset): Uint8Array | null {
  const length = passField(reader, offset);
  return length < 0 ? null : reader.bytes.subarray(reader.position - length, reader.position);
}

/** One record of a batch: where its parts lie. */
class LazyRecord implements DecodedRecord {
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
  readonly #bytes: Uint8Array;
  readonly #keyStart: number;
  readonly #keyLength: number;
  readonly #valueStart: number;
  readonly #valueLength: number;
  readonly #end: number;

  constructor(at: RecordWalker) {
    this.offset = at.offset;
    this.timestamp = at.timestamp;
    this.#bytes = at.bytes;
    this.#keyStart = at.keyStart;
    this.#keyLength = at.keyLength;
    this.#valueStart = at.valueStart;
    this.#valueLength = at.valueLength;
    this.#end = at.end;
  }

  get key(): Uint8Array | null {
    return this.#field(this.#keyStart, this.#keyLength);
  }

  get value(): Uint8Array | null {
    return this.#field(this.#valueStart, this.#valueLength);
  }

  get headers(): readonly RecordHeader[] {
    const start = this.#valueStart + Math.max(0, this.#valueLength);
    return readRecordHeaders({
      bytes: this.#bytes,
      start,
      end: this.#end,
      offset: this.offset,
    });
  }

  #field(start: number, length: number): Uint8Array | null {
    return length < 0 ? null : this.#bytes.subarray(start, start + length);
  }
}

class RecordIterator implements IterableIterator<DecodedRecord> {
  readonly #walker: RecordWalker;

  constructor(header: BatchHeader, payload: Uint8Array) {
    this.#walker = new RecordWalker(header, payload);
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<DecodedRecord, undefined> {
    return this.#walker.next()
      ? { done: false, value: new LazyRecord(this.#walker) }
      : { done: true, value: undefined };
  }
}

/**
 * The records of a batch, from its (decompressed) payload: what follows the header. Can be iterated
 * again and again; each pass yields fresh views.
 * @throws ProtocolError `CORRUPT_MESSAGE` while iterating, with the offset in `details`.
 */
export function decodeRecords(header: BatchHeader, payload: Uint8Array): Iterable<DecodedRecord> {
  return { [Symbol.iterator]: () => new RecordIterator(header, payload) };
}

/** A whole batch, its payload decompressed. */
export class RecordBatch implements Iterable<DecodedRecord> {
  readonly header: BatchHeader;
  /** The records' bytes, decompressed. */
  readonly payload: Uint8Array;

  constructor(header: BatchHeader, payload: Uint8Array) {
    this.header = header;
    this.payload = payload;
  }

  [Symbol.iterator](): IterableIterator<DecodedRecord> {
    return new RecordIterator(this.header, this.payload);
  }
}

export interface ReadBatchOptions {
  readonly compute: Compute;
  /** A batch that decompresses to more is refused. */
  readonly maxDecompressedBytes: number;
}

/**
 * Reads the batch at `position`: synchronously when it is not compressed. The CRC is not verified
 * (`isBatchCrcValid`).
 * @throws ProtocolError `CORRUPT_MESSAGE`, `UNSUPPORTED_COMPRESSION_TYPE`
 */
export function readBatch(
  bytes: Uint8Array,
  position: number,
  options: ReadBatchOptions,
): RecordBatch | Promise<RecordBatch> {
  const header = readBatchHeader(bytes, position);
  if (header.sizeBytes > bytes.length - position) {
    throw corrupt(header.baseOffset, "is in a batch whose end is missing");
  }
  const payload = bytes.subarray(position + RECORDS_AT, position + header.sizeBytes);
  if (header.codec === "none") {
    return new RecordBatch(header, payload);
  }
  return decompressBatch(header, payload, options);
}

async function decompressBatch(
  header: BatchHeader,
  payload: Uint8Array,
  options: ReadBatchOptions,
): Promise<RecordBatch> {
  try {
    const records = await options.compute.decompress(
      header.codec,
      payload,
      options.maxDecompressedBytes,
    );
    return new RecordBatch(header, records);
  } catch (error) {
    if (error instanceof ComputeError) {
      throw new ProtocolError(
        error.code === "UNSUPPORTED_CODEC" ? "UNSUPPORTED_COMPRESSION_TYPE" : "CORRUPT_MESSAGE",
        `the record batch at offset ${header.baseOffset}: ${error.message}`,
        { cause: error, details: { offset: header.baseOffset, codec: header.codec } },
      );
    }
    throw error;
  }
}
