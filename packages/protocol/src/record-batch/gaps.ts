// A stored batch can have fewer records than offsets. Compaction and repairs remove records that the
// log once had. A dropped duplicate was never stored, so a bit in the header tells its gap apart.

import type { Compute } from "@millrace/runtime";
import { readInt16, writeInt16, writeInt32 } from "../bytes/big-endian.js";
import type { BatchHeader } from "./header.js";
import { ATTRIBUTES_AT, CRC_AT, DEDUPLICATED_BIT } from "./layout.js";
import { computeBatchCrc } from "./patch.js";

/** Whether the batch may lack a record that the log once had. */
export const lacksRecords = ({ attributes, lastOffsetDelta, recordCount }: BatchHeader): boolean =>
  recordCount <= lastOffsetDelta && (attributes & DEDUPLICATED_BIT) === 0;

/** Notes that all gaps of the batch are dropped duplicates, and writes a new CRC. */
export function markDeduplicated(batch: Uint8Array, compute: Pick<Compute, "crc32c">): void {
  writeInt16(batch, ATTRIBUTES_AT, readInt16(batch, ATTRIBUTES_AT) | DEDUPLICATED_BIT);
  writeInt32(batch, CRC_AT, computeBatchCrc(batch, 0, compute));
}
