// Kafka's partitioner for keyed records: the 32-bit MurmurHash2 variant of `Utils.murmur2`, seed
// 0x9747b28c. The same key lands on the same partition whichever Kafka or Millrace client sends it.

import { writeUtf8 } from "./utf8.js";

const SEED = 0x9747b28c;
const M = 0x5bd1e995;

/** The hash as a signed 32-bit number, as Java's `Utils.murmur2(byte[])` returns it. */
export function murmur2(bytes: Uint8Array): number {
  return murmur2Between(bytes, 0, bytes.length);
}

/** As `murmur2`, for the bytes from `start` up to, and without, `end`. */
export function murmur2Between(bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  const wordsEnd = start + (length & ~3);
  let hash = SEED ^ length;
  for (let at = start; at < wordsEnd; at += 4) {
    let word =
      (bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24);
    word = Math.imul(word, M);
    word ^= word >>> 24;
    hash = Math.imul(hash, M) ^ Math.imul(word, M);
  }
  if (end !== wordsEnd) {
    for (let at = end - 1; at >= wordsEnd; at--) {
      hash ^= (bytes[at] as number) << ((at - wordsEnd) * 8);
    }
    hash = Math.imul(hash, M);
  }
  hash ^= hash >>> 13;
  hash = Math.imul(hash, M);
  return hash ^ (hash >>> 15);
}

/** The partition of a keyed record: Kafka's `toPositive(murmur2(key)) % partitionCount`. */
export function partitionForKey(key: Uint8Array, partitionCount: number): number {
  return (murmur2(key) & 0x7fffffff) % partitionCount;
}

/** Fresh memory for a key's bytes would cost several times as much as its hash. */
const scratch = new Uint8Array(1024);

/** As `partitionForKey`, for the UTF-8 of a text. */
export function partitionForText(key: string, partitionCount: number): number {
  const bytesMax = 3 * key.length;
  const bytes = bytesMax <= scratch.length ? scratch : new Uint8Array(bytesMax);
  return (murmur2Between(bytes, 0, writeUtf8(bytes, 0, key)) & 0x7fffffff) % partitionCount;
}
