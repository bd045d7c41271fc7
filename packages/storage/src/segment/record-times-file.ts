// The file `<base offset>.record-times`, Millrace's own: the largest timestamp of a segment's records up
// to some of its batches. Only a segment with late batches has one. It is a hint, and is never synced.
//
//   0  magic "MRRT"      4  version uint32 (1)      8  marks of 24 bytes:
//
//   0  position of a batch uint32      4  its end uint32      8  crc32c of its header uint32
//  12  largest timestamp int64        20  crc32c of these 20 bytes uint32

import type { Compute } from "@millrace/runtime";

const MAGIC = 0x4d525254;
const VERSION = 1;
const HEADER_BYTES = 8;
const MARK_BYTES = 24;
const CRC_AT = 20;

type Checksum = Pick<Compute, "crc32c">;

/** No record up to the end of this batch has a larger timestamp. */
export interface TimeMark {
  readonly position: number;
  readonly end: number;
  /** It covers the batch's offset, epoch and CRC. So a log that still has this batch has the earlier ones too. */
  readonly headerCrc: number;
  readonly maxTimestamp: number;
}

/** Returns the file's bytes from the mark with the index `from` on, and their position. */
export function encodeMarks(
  marks: readonly TimeMark[],
  from: number,
  compute: Checksum,
): { readonly bytes: Uint8Array; readonly position: number } {
  const first = from === 0 ? HEADER_BYTES : 0;
  const bytes = new Uint8Array(first + (marks.length - from) * MARK_BYTES);
  const view = new DataView(bytes.buffer);
  if (from === 0) {
    view.setUint32(0, MAGIC);
    view.setUint32(4, VERSION);
  }
  for (const [index, mark] of marks.slice(from).entries()) {
    const at = first + index * MARK_BYTES;
    view.setUint32(at, mark.position);
    view.setUint32(at + 4, mark.end);
    view.setUint32(at + 8, mark.headerCrc);
    view.setBigInt64(at + 12, BigInt(mark.maxTimestamp));
    view.setUint32(at + CRC_AT, compute.crc32c(bytes.subarray(at, at + CRC_AT)));
  }
  return { bytes, position: HEADER_BYTES - first + from * MARK_BYTES };
}

/** Returns the marks before the first torn or damaged one. */
export function decodeMarks(bytes: Uint8Array, compute: Checksum): TimeMark[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const marks: TimeMark[] = [];
  if (bytes.length < HEADER_BYTES || view.getUint32(0) !== MAGIC || view.getUint32(4) !== VERSION) {
    return marks;
  }
  for (let at = HEADER_BYTES; at + MARK_BYTES <= bytes.length; at += MARK_BYTES) {
    if (view.getUint32(at + CRC_AT) !== compute.crc32c(bytes.subarray(at, at + CRC_AT))) {
      break;
    }
    marks.push({
      position: view.getUint32(at),
      end: view.getUint32(at + 4),
      headerCrc: view.getUint32(at + 8),
      maxTimestamp: Number(view.getBigInt64(at + 12)),
    });
  }
  return marks;
}
