// Reading what a log holds, record by record, in slices between which the process serves others.

import {
  batchHeaders,
  decodeRecords,
  isBatchCrcValid,
  ProtocolError,
  RECORD_BATCH_HEADER_BYTES,
} from "@millrace/protocol";
import type { Clock, Compute } from "@millrace/runtime";
import { yieldToEventLoop } from "@millrace/runtime/internal";
import type { EncodedRecord, RecordPosition } from "./state-machine.js";

/** Other work of the process waits at most this long. */
const SLICE_MS = 5;

/** A record as it stands in the log. Key and value are views of its batch: copy what you keep. */
export interface StoredRecord extends EncodedRecord {
  readonly place: RecordPosition;
}

export interface ReplayOptions {
  /** Whole batches, back to back. */
  readonly batches: AsyncIterable<Uint8Array>;
  readonly clock: Clock;
  readonly compute: Pick<Compute, "crc32c">;
  readonly onRecord: (record: StoredRecord) => void;
  /** Asked between slices; ends the replay. Default never. */
  readonly isStopped?: () => boolean;
}

/** @throws ProtocolError `CORRUPT_MESSAGE`, `UNSUPPORTED_VERSION`, and what `onRecord` throws */
export async function replay(options: ReplayOptions): Promise<void> {
  const { batches, clock, compute, onRecord, isStopped = () => false } = options;
  let sliceStartMs = clock.monotonicMs();
  for await (const bytes of batches) {
    for (const record of storedRecords(bytes, compute)) {
      onRecord(record);
      if (clock.monotonicMs() - sliceStartMs >= SLICE_MS) {
        await yieldToEventLoop(clock);
        sliceStartMs = clock.monotonicMs();
        if (isStopped()) {
          return;
        }
      }
    }
  }
}

/**
 * The records of whole batches, back to back.
 * @throws ProtocolError `CORRUPT_MESSAGE` when a batch is damaged or compressed;
 *   `UNSUPPORTED_VERSION` for the end of a transaction
 */
export function* storedRecords(
  bytes: Uint8Array,
  compute: Pick<Compute, "crc32c">,
): Generator<StoredRecord, void, undefined> {
  for (const { position, header } of batchHeaders(bytes)) {
    const { baseOffset, producerId, producerEpoch } = header;
    if (!isBatchCrcValid(bytes, position, compute) || header.codec !== "none") {
      throw new ProtocolError("CORRUPT_MESSAGE", `the log is damaged at offset ${baseOffset}`);
    }
    if (header.isControl) {
      throw new ProtocolError(
        "UNSUPPORTED_VERSION",
        `the log holds the end of a transaction at offset ${baseOffset}, which this version does not know`,
      );
    }
    const payload = bytes.subarray(
      position + RECORD_BATCH_HEADER_BYTES,
      position + header.sizeBytes,
    );
    for (const { key, value, offset, timestamp } of decodeRecords(header, payload)) {
      yield { key, value, place: { offset, timestampMs: timestamp, producerId, producerEpoch } };
    }
  }
}
