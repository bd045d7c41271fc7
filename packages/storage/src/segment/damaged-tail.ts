// Whether the bad bytes at the end of a log show damage. An interrupted write leaves a batch that is
// too short or has zeros. A batch that was written whole may have been acknowledged.

import { readFully } from "../files/files.js";
import type { BadPosition } from "./next-batch.js";
import { isFlippedBit } from "./single-bit-error.js";
import { hasLostSector } from "./torn-write.js";

const SIZE_AT = 8;
const OFFSET_AND_SIZE_BYTES = 12;
const EPOCH_AT = 12;
const CRC_AT = 17;
const COVERED_AT = 21;
const HEADER_BYTES = 61;
/** A longer tail is not read to see whether only the size of its batch is wrong. */
const TAIL_BYTES_MAX = 16 * 1024 * 1024;

/**
 * `unknown epoch`: the batch is intact, and the file of epochs is out of date. `damaged`: it was
 * whole once.
 */
export type BadTail = "torn" | "damaged" | "unknown epoch";

export async function judgeTail(bad: BadPosition): Promise<BadTail> {
  const { epochs, expectedOffset, file, position, size } = bad;
  const header = await readFully(file, position, HEADER_BYTES);
  if (header === undefined) {
    return "torn";
  }
  const view = new DataView(header.buffer, header.byteOffset, header.byteLength);
  const claimedBytes = view.getInt32(SIZE_AT) + OFFSET_AND_SIZE_BYTES;
  const hasSize = claimedBytes >= HEADER_BYTES && claimedBytes <= size - position;
  const batch = hasSize ? await readFully(file, position, claimedBytes) : undefined;
  if (batch !== undefined && crcDifference(bad, batch) === 0) {
    const isNext = view.getBigInt64(0) === BigInt(expectedOffset);
    const isNewer = epochs !== undefined && view.getInt32(EPOCH_AT) > epochs.latestEpoch;
    return isNext && isNewer ? "unknown epoch" : await unlessBeginningIsLost(bad);
  }
  if (batch !== undefined && (await isDamagedBody(bad, batch))) {
    return "damaged";
  }
  // The size may be what is wrong.
  const tailBytes = size - position;
  const tail = tailBytes <= TAIL_BYTES_MAX ? await readFully(file, position, tailBytes) : undefined;
  const isWhole = tail !== undefined && crcDifference(bad, tail) === 0;
  return isWhole ? await unlessBeginningIsLost(bad) : "torn";
}

/** The CRC does not cover the first bytes of a batch, which may lie in a sector of their own. */
async function unlessBeginningIsLost(bad: BadPosition): Promise<BadTail> {
  return (await hasLostSector(bad, bad.position + CRC_AT)) ? "torn" : "damaged";
}

async function isDamagedBody(bad: BadPosition, batch: Uint8Array): Promise<boolean> {
  if (isFlippedBit(batch.subarray(COVERED_AT), crcDifference(bad, batch))) {
    return true;
  }
  // The last byte of most batches is zero.
  const endsInZeros = batch.subarray(-2).every((byte) => byte === 0);
  return !endsInZeros && !(await hasLostSector(bad, bad.position + batch.length));
}

function crcDifference({ compute }: BadPosition, batch: Uint8Array): number {
  const claimed = new DataView(batch.buffer, batch.byteOffset + CRC_AT, 4).getUint32(0);
  return compute.crc32c(batch.subarray(COVERED_AT)) ^ claimed;
}
