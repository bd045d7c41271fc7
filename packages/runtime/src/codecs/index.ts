/**
 * Kafka's compression formats as plain functions: for an implementation of `Compute`, and for
 * nothing else.
 * @packageDocumentation
 */
export { tooLarge } from "./codec-errors.js";
export { compressLz4, decompressLz4 } from "./lz4.js";
export { compressSnappy, decompressSnappy } from "./snappy.js";
export { atOnce, type Steps } from "./steps.js";
export { loadZstdCompressor, ZSTD_LEVEL_DEFAULT } from "./zstd-compress.js";
export { decompressZstd } from "./zstd-decompress.js";
