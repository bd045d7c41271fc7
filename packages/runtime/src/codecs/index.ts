/**
 * Kafka's compression formats as plain functions: for an implementation of `Compute`, and for
 * nothing else.
 * @packageDocumentation
 */

export { compressLz4, compressSnappy, decompressLz4, decompressSnappy } from "./block-codecs.js";
export { tooLarge } from "./codec-errors.js";
export { atOnce, type Steps } from "./steps.js";
export { decompressZstd } from "./zstd/zstd-decompress.js";
