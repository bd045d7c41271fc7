// From borrowed bytes to bytes that the caller may keep.

import type { PooledBuffer } from "../pools/buffer-pool.js";
import type { Steps } from "./steps.js";

/** Fresh memory of this size takes a millisecond or two. */
const PIECE_BYTES = 2 * 1024 * 1024;

/** Runs `work`, and returns a copy of its output. */
export function* copyOut(work: Steps<PooledBuffer>): Steps<Uint8Array> {
  const { bytes, release } = yield* work;
  try {
    // Unlike `slice`, this constructor does not clear the memory first.
    return bytes.length <= PIECE_BYTES ? new Uint8Array(bytes) : yield* copyInPieces(bytes);
  } finally {
    release();
  }
}

function* copyInPieces(bytes: Uint8Array): Steps<Uint8Array> {
  const copy = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    copy.set(bytes.subarray(at, at + PIECE_BYTES), at);
    yield;
  }
  return copy;
}
