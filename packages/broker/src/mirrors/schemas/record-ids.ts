// Finds the schema ids that records carry in Confluent's wire format: the byte 0 and an int32, or
// the byte 1 and a GUID, in front of a key or a value, or in a header. Other binary data can look
// the same, so an id counts only if a registry knows it.

import { batchHeaders, isMillraceError, readBatch } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";

/** A number, or the 32 hexadecimal digits of a GUID. */
export type SchemaId = number | string;

const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024;
const idHeaders: readonly string[] = ["__key_schema_id", "__value_schema_id"];
const hexDigits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

export const guidId = (guid: string): SchemaId => guid.replaceAll("-", "").toLowerCase();

function idOf(bytes: Uint8Array | null): SchemaId | undefined {
  if (bytes?.[0] === 0 && bytes.length >= 5) {
    const [, first = 0, second = 0, third = 0, fourth = 0] = bytes;
    const id = (first << 24) | (second << 16) | (third << 8) | fourth;
    return id > 0 ? id : undefined;
  }
  return bytes?.[0] === 1 && bytes.length >= 17
    ? bytes.subarray(1, 17).reduce((text, byte) => text + hexDigits[byte], "")
    : undefined;
}

/** Returns the ids in whole batches. No reader decodes a batch that cannot be read here. */
export async function schemaIdsOf(records: Uint8Array, compute: Compute): Promise<Set<SchemaId>> {
  const ids = new Set<SchemaId>();
  const note = (bytes: Uint8Array | null): void => {
    const id = idOf(bytes);
    if (id !== undefined) {
      ids.add(id);
    }
  };
  const limits = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  for (const { header, position } of batchHeaders(records)) {
    try {
      for (const record of header.isControl ? [] : await readBatch(records, position, limits)) {
        note(record.key);
        note(record.value);
        for (const { key, value } of record.headers) {
          note(idHeaders.includes(key) ? value : null);
        }
      }
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
    }
  }
  return ids;
}
