// CRC-32C of long inputs: a kernel folds each piece to a few hundred bytes, and the tables finish.

import { crc32c } from "../crc32c.js";
import { FOLDED_BYTES } from "./kernels/crc-fold.js";
import { readUint32, writeUint32 } from "./little-endian.js";
import type { KernelInstance } from "./workspaces.js";

/** A shorter input is faster by tables alone. */
export const FOLD_BYTES_MIN = 2 * 1024;
/** A piece fits into the processor's first cache. */
const PIECE_BYTES = 32 * 1024;
const STRIDE_BYTES = 16;

const OUTPUT_AT = 0;
/** The bytes between the output and the piece stay zero. */
const PIECE_AT = 2 * 1024;
export const FOLD_MEMORY_BYTES: number = PIECE_AT + PIECE_BYTES;

/** As a seed, this starts the CRC's register at zero. */
const ZERO_REGISTER = 0xffff_ffff;

/** Returns a `crc32c` that has `instance`, with `FOLD_MEMORY_BYTES` of fresh memory, to itself. */
export function foldingCrc32c({ bytes: memory, kernels }: KernelInstance): typeof crc32c {
  const folded = memory.subarray(OUTPUT_AT, OUTPUT_AT + FOLDED_BYTES);
  return (bytes, seed = 0) => {
    let crc = seed;
    let at = 0;
    while (bytes.length - at >= FOLD_BYTES_MIN) {
      const length = Math.min(PIECE_BYTES, bytes.length - at) & -STRIDE_BYTES;
      memory.set(bytes.subarray(at, at + length), PIECE_AT);
      // The register's start value acts on the first four bytes, so it is folded with them.
      writeUint32(memory, PIECE_AT, readUint32(memory, PIECE_AT) ^ ~crc);
      kernels.foldCrc32c(PIECE_AT, PIECE_AT + length, OUTPUT_AT);
      crc = crc32c(folded, ZERO_REGISTER);
      at += length;
    }
    return crc32c(bytes.subarray(at), crc);
  };
}
