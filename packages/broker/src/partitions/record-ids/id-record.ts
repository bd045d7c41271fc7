// A record that has an id, and the rule by which a stored one makes another a duplicate.

import {
  contentChecksum,
  type EncodedHeaders,
  type Offset,
  type RecordBatch,
  RecordWalker,
  readIdMark,
  readRecordId,
  type TimestampMs,
} from "@millrace/protocol";
import { sameBytes } from "../../util/same-bytes.js";

/** The record whose id is looked for. */
export interface IdQuery {
  readonly id: Uint8Array;
  /** The checksum of its key and value; undefined if only the id is known. */
  readonly checksum?: number | undefined;
  /** The digest of the HTTP request that has sent it under an `Idempotency-Key`, or the id of its outbox row. */
  readonly digest?: string | undefined;
}

/** Its bytes are views of the batch's payload. Only a match of ids looks beyond the id. */
export class IdRecord implements IdQuery {
  readonly id: Uint8Array;
  /** In a batch that is not appended yet, the record's index. */
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
  readonly headers: EncodedHeaders;
  readonly #keyStart: number;
  readonly #keyLength: number;
  readonly #valueLength: number;

  constructor(id: Uint8Array, headers: EncodedHeaders, at: RecordWalker) {
    this.id = id;
    this.offset = at.offset;
    this.timestamp = at.timestamp;
    this.headers = headers;
    this.#keyStart = at.keyStart;
    this.#keyLength = at.keyLength;
    this.#valueLength = at.valueLength;
  }

  get checksum(): number {
    const { bytes, start: valueEnd } = this.headers;
    const field = (start: number, length: number): Uint8Array | null =>
      length < 0 ? null : bytes.subarray(start, start + length);
    const key = field(this.#keyStart, this.#keyLength);
    return contentChecksum(key, field(valueEnd - this.#valueLength, this.#valueLength));
  }

  get digest(): string | undefined {
    const mark = readIdMark(this.headers, this.id);
    return mark?.rule === "request" ? mark.digest : undefined;
  }

  /** Whether it was sent with `replace`, so that no earlier record makes it a duplicate. */
  get isReplacement(): boolean {
    return readIdMark(this.headers, this.id)?.rule === "replace";
  }

  /** Whether the query's record repeats this one. Another HTTP request's record does not. */
  isRepeatedBy(query: IdQuery): boolean {
    if (!sameBytes(this.id, query.id)) {
      return false;
    }
    const wanted = query.digest;
    if (wanted === undefined) {
      return true;
    }
    const { digest } = this;
    return digest === undefined ? !this.differsFrom(query) : digest === wanted;
  }

  differsFrom({ checksum }: IdQuery): boolean {
    return checksum !== undefined && checksum !== this.checksum;
  }
}

/** Returns the records that have an id of their own. */
export function idRecordsOf({ header, payload: bytes }: RecordBatch): IdRecord[] {
  const records: IdRecord[] = [];
  for (const walker = new RecordWalker(header, bytes); walker.next();) {
    const { end, valueLength, valueStart } = walker;
    const start = valueStart + Math.max(0, valueLength);
    const id = readRecordId(bytes, start, end);
    if (id !== undefined) {
      records.push(new IdRecord(id, { bytes, start, end }, walker));
    }
  }
  return records;
}
