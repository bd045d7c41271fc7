// Finds the unencrypted secrets of mirrors, which releases before `metadata.version` 12 stored.

import { createTextDecoder, FileError, type FileSystem, joinPath } from "@millrace/runtime";
import type { MetadataRecord } from "../image/metadata-record.js";
import { isMirrorRecord, type Mirror } from "./mirror-entries.js";

/** Matches a mirror's JSON up to its first secret that is not null. */
const PLAIN_SECRET =
  /"credentials":\{(?:"\w+":(?:null|"(?:[^"\\]|\\.)*"),)*?"(?:key|password|token)":"/;
const CHUNK_BYTES = 1024 * 1024;
/** More than one stored mirror. */
const OVERLAP_BYTES = 128 * 1024;

export const hasPlainSecrets = ({ credentials }: Mirror): boolean =>
  (credentials?.password ?? credentials?.token ?? credentials?.key ?? null) !== null;

export const storesPlainSecrets = (record: MetadataRecord): boolean =>
  record.kind === "config" && isMirrorRecord(record) && PLAIN_SECRET.test(record.body.value ?? "");

/** Searches the bytes of segments and snapshots, because a segment outlives its deleted records. */
export async function filesHavePlainSecrets(
  files: FileSystem,
  directory: string,
): Promise<boolean> {
  for (const { name } of await files.readDirectory(directory)) {
    const hasRecords = name.endsWith(".log") || name.endsWith(".checkpoint");
    if (hasRecords && (await search(files, joinPath(directory, name)).catch(unlessRemoved))) {
      return true;
    }
  }
  return false;
}

function unlessRemoved(error: unknown): false {
  if (error instanceof FileError && error.code === "NOT_FOUND") {
    return false;
  }
  throw error;
}

async function search(files: FileSystem, path: string): Promise<boolean> {
  const file = await files.open(path, "read");
  try {
    const sizeBytes = await file.size();
    const chunk = new Uint8Array(Math.min(sizeBytes, CHUNK_BYTES + OVERLAP_BYTES));
    for (let position = 0; position < sizeBytes; position += CHUNK_BYTES) {
      const count = await file.read(chunk, position);
      if (PLAIN_SECRET.test(createTextDecoder().decode(chunk.subarray(0, count)))) {
        return true;
      }
    }
    return false;
  } finally {
    await file.close();
  }
}
