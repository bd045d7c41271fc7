// Indexes go back with their log: to an indexed batch before some offset. A scan from there need
// not read the whole segment.

import { isMillraceError, RECORD_BATCH_HEADER_BYTES, readBatchHeader } from "@millrace/protocol";
import { type ReadableFile, readFully } from "../files/files.js";
import type { SegmentIndexes } from "./segment-indexes.js";

/**
 * The batches from `indexes.logBytes` on have to be shown again. False: no indexed batch ends
 * before `offset`, or the file holds another one there; the indexes are of no use any more.
 */
export async function rewind(
  indexes: SegmentIndexes,
  file: ReadableFile,
  offset: number,
): Promise<boolean> {
  const entry = indexes.rewindBefore(offset);
  const bytes = entry && (await readFully(file, entry.position, RECORD_BATCH_HEADER_BYTES));
  if (entry === undefined || bytes === undefined) {
    return false;
  }
  try {
    const header = readBatchHeader(bytes);
    indexes.resumeAt(header.baseOffset);
    return header.lastOffset === entry.lastOffset;
  } catch (error) {
    if (isMillraceError(error)) {
      return false;
    }
    throw error;
  }
}
