// Finds the events in a leader's response about one key, and gives each its version.

import {
  batchHeaders,
  isBatchCrcValid,
  MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordWalker,
  versionOfRecord,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";

export interface KeySource {
  readonly topic: string;
  readonly partition: number;
  /** The topic's part of its versions. */
  readonly origin: string;
}

export interface KeyEvent {
  /** The places of the record's parts in the response. */
  readonly record: Omit<RecordWalker, "next">;
  readonly version: string;
  readonly batch: { readonly isTransactional: boolean; readonly producerId: number };
}

/**
 * The batches are uncompressed.
 * @throws MillraceError `CORRUPT_RECORD`
 */
export function keyEventsIn(
  batches: Uint8Array,
  { origin, partition, topic }: KeySource,
  compute: Compute,
): KeyEvent[] {
  const events: KeyEvent[] = [];
  for (const { header, position } of batchHeaders(batches)) {
    if (!isBatchCrcValid(batches, position, compute)) {
      const message = `${topic}-${partition}@${header.baseOffset}: the CRC of the record batch does not match`;
      throw new MillraceError("CORRUPT_RECORD", message);
    }
    const payload = batches.subarray(
      position + RECORD_BATCH_HEADER_BYTES,
      position + header.sizeBytes,
    );
    for (const walker = new RecordWalker(header, payload); walker.next();) {
      events.push(eventAt(walker, origin, header));
    }
  }
  return events;
}

/** Copies the places, because the walker moves on. */
const eventAt = (
  record: KeyEvent["record"],
  origin: string,
  batch: KeyEvent["batch"],
): KeyEvent => ({
  record: { ...record },
  version: versionOfRecord(record, origin),
  batch,
});
