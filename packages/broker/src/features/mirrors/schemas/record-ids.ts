// Finds the schema ids that records carry. Other binary data can look the same, so an id counts only
// if a registry knows it.

import { batchHeaders, type DecodedRecord, isMillraceError, readBatch } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";

import { idHeaders, idOf, type SchemaId } from "../../../partitions/appending/schema-ids.js";

export type { SchemaId };

const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024;

export const guidId = (guid: string): SchemaId => guid.replaceAll("-", "").toLowerCase();

/** Adds the ids in a record's key, value and headers. */
export function addSchemaIds(
  ids: Set<SchemaId>,
  record: Pick<DecodedRecord, "headers" | "key" | "value">,
): void {
  const note = (bytes: Uint8Array | null): void => {
    const id = idOf(bytes);
    if (id !== undefined) {
      ids.add(id);
    }
  };
  note(record.key);
  note(record.value);
  for (const { key, value } of record.headers) {
    note(key === idHeaders.key || key === idHeaders.value ? value : null);
  }
}

/** Returns the ids in whole batches. No reader decodes a batch that cannot be read here. */
export async function schemaIdsOf(records: Uint8Array, compute: Compute): Promise<Set<SchemaId>> {
  const ids = new Set<SchemaId>();
  const limits = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  for (const { header, position } of batchHeaders(records)) {
    try {
      for (const record of header.isControl ? [] : await readBatch(records, position, limits)) {
        addSchemaIds(ids, record);
      }
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
    }
  }
  return ids;
}
