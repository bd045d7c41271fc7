// Collects the newest record of each key, which is what compaction will leave of a log. Skipping a
// superseded record costs a small part of decoding and applying it.

import { type BatchHeader, RecordWalker } from "@millrace/protocol";
import type { EncodedRecord, RecordPosition } from "./state-machine.js";

/** A record as it stands in the log. Key and value may be views of its batch: copy what you keep. */
export interface StoredRecord extends EncodedRecord {
  readonly place: RecordPosition;
}

/** A batch's header, and the records that follow it. */
export interface OpenedBatch {
  readonly header: BatchHeader;
  readonly payload: Uint8Array;
}

type Bounds = "keyLength" | "keyStart" | "offset" | "timestamp" | "valueLength" | "valueStart";
type Found = Pick<RecordWalker, Bounds> & { readonly batch: OpenedBatch };

/** A key's bytes as text. A record without a key supersedes nothing, and goes by its offset. */
type Identity = string | number;

/** The arguments of one call are limited. */
const CHARACTERS_PER_CALL = 4_096;

export class NewestRecords {
  /** In the order of the log. */
  readonly #records = new Map<Identity, StoredRecord>();

  /** Takes the next batches of the log, and yields between its steps. It copies what it keeps of them. */
  *add(batches: Iterable<OpenedBatch>): Generator<void, void, undefined> {
    const newest = new Map<Identity, Found>();
    for (const batch of batches) {
      for (const record = new RecordWalker(batch.header, batch.payload); record.next();) {
        const { keyLength, keyStart, offset, timestamp, valueLength, valueStart } = record;
        const found = { batch, keyLength, keyStart, offset, timestamp, valueLength, valueStart };
        setLast(newest, identityOf(record), found);
      }
      yield;
    }
    for (const [identity, found] of newest) {
      setLast(this.#records, identity, copyOf(found));
      yield;
    }
  }

  /** Returns the records in the order of the log, with tombstones. */
  values(): Iterable<StoredRecord> {
    return this.#records.values();
  }
}

function setLast<Value>(map: Map<Identity, Value>, identity: Identity, value: Value): void {
  map.delete(identity);
  map.set(identity, value);
}

function identityOf({ bytes, keyLength, keyStart, offset }: RecordWalker): Identity {
  if (keyLength < 0) {
    return offset;
  }
  let text = "";
  for (let at = keyStart, end = at + keyLength; at < end; at += CHARACTERS_PER_CALL) {
    const part = bytes.subarray(at, Math.min(end, at + CHARACTERS_PER_CALL));
    text += Reflect.apply(String.fromCharCode, undefined, part) as string;
  }
  return text;
}

function copyOf(found: Found): StoredRecord {
  const { header, payload } = found.batch;
  const { producerEpoch, producerId } = header;
  const copy = (start: number, length: number): Uint8Array | null =>
    length < 0 ? null : new Uint8Array(payload.subarray(start, start + length));
  return {
    key: copy(found.keyStart, found.keyLength),
    value: copy(found.valueStart, found.valueLength),
    place: { offset: found.offset, timestampMs: found.timestamp, producerId, producerEpoch },
  };
}
