// Reading what a log holds, record by record, in slices between which the process serves others.

import {
  batchHeaders,
  decodeRecords,
  isBatchCrcValid,
  ProtocolError,
  RECORD_BATCH_HEADER_BYTES,
} from "@millrace/protocol";
import type { Clock, Compute } from "@millrace/runtime";
import { inSlices, timeSlices } from "@millrace/runtime";
import { NewestRecords, type OpenedBatch, type StoredRecord } from "./newest-records.js";

export type { StoredRecord };

/** Other work of the process waits about this long. */
const SLICE_MS = 5;

export interface ReplayOptions {
  /** Whole batches, back to back. */
  readonly batches: AsyncIterable<Uint8Array>;
  readonly clock: Clock;
  readonly compute: Pick<Compute, "crc32c">;
  readonly onRecord: (record: StoredRecord) => void;
  /** Asked between slices; ends the replay. Default never. */
  readonly isStopped?: () => boolean;
  /** Leaves out each record that a later one of its key supersedes. Default false. */
  readonly isCompacted?: boolean | undefined;
}

/** @throws ProtocolError `CORRUPT_MESSAGE`, `UNSUPPORTED_VERSION`, and what `onRecord` throws */
export async function replay(options: ReplayOptions): Promise<void> {
  const { batches, clock, compute, onRecord, isStopped = () => false } = options;
  const nextTurn = timeSlices(clock, SLICE_MS);
  for await (const records of options.isCompacted ? newest() : all()) {
    for (const record of records) {
      onRecord(record);
      const turn = nextTurn();
      if (turn !== undefined && (await turn.then(isStopped))) {
        return;
      }
    }
  }

  async function* all(): AsyncGenerator<Iterable<StoredRecord>> {
    for await (const bytes of batches) {
      yield storedRecords(bytes, compute);
    }
  }

  async function* newest(): AsyncGenerator<Iterable<StoredRecord>> {
    const records = new NewestRecords();
    for await (const bytes of batches) {
      await inSlices(records.add(openBatches(bytes, compute)), nextTurn);
      if (isStopped()) {
        return;
      }
    }
    yield records.values();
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
  for (const { header, payload } of openBatches(bytes, compute)) {
    const { producerId, producerEpoch } = header;
    for (const { key, value, offset, timestamp } of decodeRecords(header, payload)) {
      yield { key, value, place: { offset, timestampMs: timestamp, producerId, producerEpoch } };
    }
  }
}

function* openBatches(
  bytes: Uint8Array,
  compute: Pick<Compute, "crc32c">,
): Generator<OpenedBatch, void, undefined> {
  for (const { position, header } of batchHeaders(bytes)) {
    const { baseOffset } = header;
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
    yield { header, payload };
  }
}
