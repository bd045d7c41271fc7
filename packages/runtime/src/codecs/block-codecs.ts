// LZ4 and Snappy with results that the caller may keep, on the fastest engine.

import { copyOut } from "./copy-out.js";
import { readLz4, writeLz4 } from "./lz4.js";
import { readSnappy, writeSnappy } from "./snappy.js";
import { atOnce, type Steps } from "./steps.js";
import { fastestWorkspaces } from "./webassembly-engine.js";

/** Returns one LZ4 frame. */
export function compressLz4(bytes: Uint8Array): Uint8Array {
  return atOnce(copyOut(writeLz4(fastestWorkspaces, bytes)));
}

/** One frame or several, one after the other. @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export function decompressLz4(bytes: Uint8Array, maxBytes: number): Steps<Uint8Array> {
  return copyOut(readLz4(fastestWorkspaces, bytes, maxBytes));
}

/** Returns Snappy blocks in the framing of the Java library. */
export function compressSnappy(bytes: Uint8Array): Uint8Array {
  return atOnce(copyOut(writeSnappy(fastestWorkspaces, bytes)));
}

/** @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export function decompressSnappy(bytes: Uint8Array, maxBytes: number): Steps<Uint8Array> {
  return copyOut(readSnappy(fastestWorkspaces, bytes, maxBytes));
}
