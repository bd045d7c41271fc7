// Whether a bad batch, with good ones behind it, is the rest of a write that a power cut
// interrupted. Disks write whole sectors, in any order: an interrupted write leaves some that read
// as zeros. Damage to what was synced does not.

import { readFully } from "../files/files.js";
import type { BadPosition } from "./next-batch.js";
import { isSingleBitError } from "./single-bit-error.js";

/** The unit in which disks write. */
const SECTOR_BYTES = 512;
/** The CRC covers what lies behind it. */
const CRC_AT = 17;
const CRC_BYTES = 4;
const HEADER_BYTES = 61;
const OFFSET_BYTES = 8;
/** Every batch has something else than zeros in its base offset or its size, which end here. */
const OFFSET_AND_SIZE_BYTES = 12;

/** @param end where the next undamaged batch begins */
export async function isInterruptedWrite(bad: BadPosition, end: number): Promise<boolean> {
  return (await hasLostSector(bad, end)) && !(await isBitRot(bad, end));
}

/**
 * Whether the bad batch, which ends at `end`, is as it was written but for one bit, or for what its
 * CRC does not cover. Then it was on the disk once, and sectors of zeros are what it holds.
 */
async function isBitRot(bad: BadPosition, end: number): Promise<boolean> {
  const { file, position, compute } = bad;
  const bytes =
    end - position < HEADER_BYTES ? undefined : await readFully(file, position, end - position);
  if (bytes === undefined || isBeginningLost(bad, bytes)) {
    return false;
  }
  const covered = bytes.subarray(CRC_AT + CRC_BYTES);
  const claimed = new DataView(bytes.buffer, bytes.byteOffset + CRC_AT, CRC_BYTES).getUint32(0);
  const actual = compute.crc32c(covered);
  return actual === claimed || isSingleBitError(actual, claimed, covered.length);
}

/**
 * Whether the batch's first sector, which may hold no more of it than its CRC does not cover, never
 * got what was written to it: zeros where offset and size have more than one bit, so that no single
 * flip can have made them.
 */
function isBeginningLost(bad: BadPosition, bytes: Uint8Array): boolean {
  const length = SECTOR_BYTES - (bad.position % SECTOR_BYTES);
  if (bytes.subarray(0, length).some((byte) => byte !== 0)) {
    return false;
  }
  const written = expectedStart(bad, bytes.length).subarray(0, length);
  return written.reduce((bits, byte) => bits + bitsIn(byte), 0) > 1;
}

/** Base offset and size of the bad batch as they were written. */
function expectedStart({ expectedOffset }: BadPosition, sizeBytes: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(OFFSET_AND_SIZE_BYTES));
  view.setBigInt64(0, BigInt(expectedOffset));
  view.setInt32(OFFSET_BYTES, sizeBytes - OFFSET_AND_SIZE_BYTES);
  return new Uint8Array(view.buffer);
}

function bitsIn(byte: number): number {
  let count = 0;
  for (let rest = byte; rest !== 0; rest >>>= 1) {
    count += rest & 1;
  }
  return count;
}

/**
 * Whether some sector between the bad batch's first byte and `end` never got what was written to
 * it. The last one may hold the next batch's first bytes, too: the zeros that most base offsets
 * begin with.
 */
export async function hasLostSector(bad: BadPosition, end: number): Promise<boolean> {
  let from = bad.position;
  let to = (Math.floor(from / SECTOR_BYTES) + 1) * SECTOR_BYTES;
  while (from < end) {
    const piece = await readFully(bad.file, from, to - from);
    if (piece?.every((byte) => byte === 0) && isTelling(bad, { from, to: Math.min(to, end) })) {
      return true;
    }
    from = to;
    to += SECTOR_BYTES;
  }
  return false;
}

/** Whether zeros there are not just the leading zeros of the batch's base offset. */
function isTelling(
  bad: BadPosition,
  piece: { readonly from: number; readonly to: number },
): boolean {
  const length = piece.to - piece.from;
  if (piece.from > bad.position || length > OFFSET_AND_SIZE_BYTES) {
    return true;
  }
  const expected = new DataView(new ArrayBuffer(OFFSET_AND_SIZE_BYTES));
  expected.setBigInt64(0, BigInt(bad.expectedOffset));
  return new Uint8Array(expected.buffer, 0, length).some((byte) => byte !== 0);
}
