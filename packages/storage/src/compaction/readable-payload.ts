// The part of a batch that a cleaning pass reads. Brokers look into every compressed batch of a
// compacted topic, but not into all that came before the topic was compacted: a client may have
// sent some that no reader can read.

import { isMillraceError, RecordWalker, readBatch } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { CompactionPacer } from "./compaction-pacer.js";
import type { SourceBatch } from "./compaction-source.js";

/** A compressed batch may not expand to more while it is cleaned. */
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;
/** Records between two looks at the clock. */
export const RECORDS_PER_LOOK = 64;

export interface ReadingContext {
  readonly compute: Compute;
  readonly pacer: CompactionPacer;
}

/**
 * The batch's records, decompressed; undefined when not all of them can be read. Such a batch stays
 * as it is, and no other record goes because of what it seems to hold.
 */
export async function readablePayload(
  { header, bytes }: SourceBatch,
  { compute, pacer }: ReadingContext,
): Promise<Uint8Array | undefined> {
  const batch = readBatch(bytes, 0, { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX });
  if (!(batch instanceof Promise)) {
    return batch.payload;
  }
  try {
    const { payload } = await batch;
    const record = new RecordWalker(header, payload);
    for (let count = 1; record.next(); count++) {
      if (count % RECORDS_PER_LOOK === 0 && pacer.isDue) {
        await pacer.breathe();
      }
    }
    return payload;
  } catch (error) {
    if (isMillraceError(error)) {
      return undefined;
    }
    throw error;
  }
}
