// Encodes stored records again for Kafka, which refuses batches with gaps or foreign producers.

import { batchHeaders, headersOfCopy, RecordBatchBuilder, readBatch } from "@millrace/protocol";
import type { CompressionCodec, Compute } from "@millrace/runtime";

const OFFSET_HEADER = "millrace.offset";

export interface Repacked {
  /** Undefined if the offsets hold no record. */
  readonly batch: Uint8Array | undefined;
  readonly nextOffset: number;
}

/** Encodes the records from `offset` on as one batch of about `maxBytes`, in the same codec. */
export async function repack(
  stored: Uint8Array,
  offset: number,
  limits: { compute: Compute; maxBytes: number; maxDecompressedBytes: number },
): Promise<Repacked> {
  const builder = new RecordBatchBuilder();
  let codec: CompressionCodec = "none";
  const finish = async (nextOffset: number): Promise<Repacked> => {
    const options = { compute: limits.compute, codec };
    const batch = builder.recordCount === 0 ? undefined : await builder.buildCompressed(options);
    return { batch, nextOffset };
  };
  let nextOffset = offset;
  for (const { header, position } of batchHeaders(stored)) {
    codec = header.codec === "none" ? codec : header.codec;
    for (const record of await readBatch(stored, position, limits)) {
      const { key, timestamp, value } = record;
      const headers = [
        ...headersOfCopy(record.headers),
        { key: OFFSET_HEADER, value: String(record.offset) },
      ];
      const input = { key, value, timestamp, headers };
      const sizeBytes = builder.sizeBytes + RecordBatchBuilder.estimateBytes(input);
      if (builder.recordCount > 0 && sizeBytes > limits.maxBytes) {
        return await finish(record.offset);
      }
      if (record.offset >= offset) {
        builder.append(input);
      }
    }
    nextOffset = header.lastOffset + 1;
  }
  return await finish(nextOffset);
}
