// Keeps each replay with its one group in a topic that is restored under another name.

import {
  batchHeaders,
  isMillraceError,
  readBatch,
  readdressedPayload,
  type TopicRenaming,
  withPayload,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { joined } from "@millrace/runtime";

/** The index of keys reads batches up to the same size. */
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

export async function readdressReplays(
  batches: Uint8Array,
  renaming: TopicRenaming,
  compute: Compute,
): Promise<Uint8Array> {
  if (renaming.from === renaming.to) {
    return batches;
  }
  const parts: Uint8Array[] = [];
  for (const { header, position } of batchHeaders(batches)) {
    const batch = batches.subarray(position, position + header.sizeBytes);
    parts.push(await readdressBatch(batch, renaming, compute));
  }
  return joined(parts);
}

async function readdressBatch(
  bytes: Uint8Array,
  renaming: TopicRenaming,
  compute: Compute,
): Promise<Uint8Array> {
  try {
    const batch = await readBatch(bytes, 0, {
      compute,
      maxDecompressedBytes: DECOMPRESSED_BYTES_MAX,
    });
    const payload = readdressedPayload(batch, renaming);
    if (payload === undefined) {
      return bytes;
    }
    const { codec } = batch.header;
    const stored = codec === "none" ? payload : await compute.compress(codec, payload);
    return withPayload(bytes, stored, compute);
  } catch (error) {
    // A client may have stored an unreadable batch. It must not stop the restore.
    if (isMillraceError(error)) {
      return bytes;
    }
    throw error;
  }
}
