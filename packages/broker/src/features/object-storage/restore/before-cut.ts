// A partition's copy may go on after the backup's cut, because its upload began later.

import { batchHeaders } from "@millrace/protocol";
import type { SnapshotPartition } from "../archive/formats.js";

/** Returns the batches that belong to the backup. */
export function beforeCut(batches: Uint8Array, { cutOffset }: SnapshotPartition): Uint8Array {
  for (const { header, position } of cutOffset === undefined ? [] : batchHeaders(batches)) {
    if (header.baseOffset >= (cutOffset ?? 0)) {
      return batches.subarray(0, position);
    }
  }
  return batches;
}
