// Decodes the records in a response about one key, and gives each its version.

import { ConsumerRecord } from "@millrace/client-consumer";
import {
  batchHeaders,
  isBatchCrcValid,
  MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  type RecordHeader,
  RecordWalker,
} from "@millrace/protocol";
import { isAppendHeader, versionOfRecord } from "@millrace/protocol/internal";
import type { Compute } from "@millrace/runtime";

export interface RecordSource {
  readonly topic: string;
  readonly partition: number;
  readonly origin: string;
}

export class KeyRecord extends ConsumerRecord {
  readonly version: string;

  constructor(source: RecordSource, at: RecordWalker) {
    super(source, at);
    this.version = versionOfRecord(at, source.origin);
  }

  override get headers(): readonly RecordHeader[] {
    return super.headers.filter((header) => !isAppendHeader(header));
  }

  override toJSON(): object {
    return { ...super.toJSON(), version: this.version };
  }
}

/** @throws MillraceError `CORRUPT_RECORD` */
export function decodeKeyRecords(
  batches: Uint8Array,
  source: RecordSource,
  compute: Compute,
): KeyRecord[] {
  const records: KeyRecord[] = [];
  for (const { header, position } of batchHeaders(batches)) {
    if (!isBatchCrcValid(batches, position, compute)) {
      const message = `${source.topic}-${source.partition}@${header.baseOffset}: the CRC of the record batch does not match`;
      throw new MillraceError("CORRUPT_RECORD", message);
    }
    const payload = batches.subarray(
      position + RECORD_BATCH_HEADER_BYTES,
      position + header.sizeBytes,
    );
    for (const walker = new RecordWalker(header, payload); walker.next(); ) {
      records.push(new KeyRecord(source, walker));
    }
  }
  return records;
}
