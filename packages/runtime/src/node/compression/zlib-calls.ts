// Calls into node:zlib: with a bound, with one chunk of output if possible, and through the thread
// pool only when the work is worth the trip.

import { constants } from "node:zlib";
import { malformed, tooLarge } from "../../codecs/codec-errors.js";
import { plain } from "../plain-bytes.js";

export interface ZlibOptions {
  readonly chunkSize: number;
  readonly maxOutputLength?: number;
}

/** One of zlib's functions, in its two forms. */
export interface ZlibCall {
  inPlace(bytes: Uint8Array, options: ZlibOptions): Buffer;
  inPool(bytes: Uint8Array, options: ZlibOptions): Promise<Buffer>;
}

const CHUNK_BYTES_MAX = 4 * 1024 * 1024;
/** The bytes that gzip and zstd add to a small input that does not shrink. */
const HEADER_BYTES_MAX = 32;
/** Up to this much output, decompressing takes about as long as the trip through the pool. */
const IN_PLACE_BYTES_MAX = 64 * 1024;

/**
 * zlib makes one trip through the pool for each chunk of output, and joins the chunks with a copy.
 * It also allocates another chunk when one is exactly full.
 */
const chunkSizeFor = (expectedBytes: number): number =>
  Math.min(CHUNK_BYTES_MAX, Math.max(constants.Z_MIN_CHUNK, expectedBytes + 1));

/** Most batches shrink to less than half. A small one gets room for all of its bytes. */
export const compressedChunkSize = ({ length }: Uint8Array): number =>
  chunkSizeFor(
    Math.max(length >> 1, Math.min(length + HEADER_BYTES_MAX, constants.Z_DEFAULT_CHUNK)),
  );

export interface OutputSize {
  /** The size that the input declares, or an estimate. It may be wrong. */
  readonly expectedBytes: number;
  readonly maxBytes: number;
}

/** @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export async function decompressBounded(
  call: ZlibCall,
  bytes: Uint8Array,
  { expectedBytes, maxBytes }: OutputSize,
): Promise<Uint8Array> {
  const sizeBytes = Math.max(bytes.length, expectedBytes);
  const chunkSize = chunkSizeFor(Math.min(sizeBytes, maxBytes));
  const isSmall = sizeBytes <= IN_PLACE_BYTES_MAX;
  const inPlace = (options: ZlibOptions): Buffer => call.inPlace(bytes, options);
  const inPool = (options: ZlibOptions): Promise<Buffer> => call.inPool(bytes, options);
  const output = isSmall
    ? ((await within(Math.min(maxBytes, IN_PLACE_BYTES_MAX), chunkSize, inPlace)) ??
      (await within(maxBytes, chunkSizeFor(IN_PLACE_BYTES_MAX), inPool)))
    : await within(maxBytes, chunkSize, inPool);
  if (output === undefined) {
    throw tooLarge(maxBytes);
  }
  return output;
}

/** Resolves with undefined when the output exceeds `maxBytes`. */
async function within(
  maxBytes: number,
  chunkSize: number,
  decompress: (options: ZlibOptions) => Buffer | Promise<Buffer>,
): Promise<Uint8Array | undefined> {
  try {
    // zlib wants a positive bound, so 0 is checked afterwards.
    const output = await decompress({ maxOutputLength: Math.max(1, maxBytes), chunkSize });
    return output.length <= maxBytes ? plain(output) : undefined;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "ERR_BUFFER_TOO_LARGE") {
      return undefined;
    }
    throw malformed(`not a valid compressed stream: ${message}`, error);
  }
}
