// xxHash32 (the specification at github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md): the
// checksum of LZ4 frames.

import { readUint32 } from "./little-endian.js";

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;
const STRIPE_BYTES = 16;

const rotateLeft = (value: number, bits: number): number =>
  (value << bits) | (value >>> (32 - bits));

const round = (lane: number, input: number): number =>
  Math.imul(rotateLeft((lane + Math.imul(input, PRIME_2)) | 0, 13), PRIME_1);

/** The hash of bytes that are added in pieces; the seed is 0. */
export class Xxh32 {
  readonly #lanes = Int32Array.of(PRIME_1 + PRIME_2, PRIME_2, 0, -PRIME_1);
  readonly #rest = new Uint8Array(STRIPE_BYTES);
  #length = 0;

  add(bytes: Uint8Array, from: number, to: number): void {
    let at = from;
    const held = this.#length % STRIPE_BYTES;
    this.#length += to - from;
    if (held > 0) {
      const missing = Math.min(STRIPE_BYTES - held, to - from);
      this.#rest.set(bytes.subarray(from, from + missing), held);
      at += missing;
      if (held + missing < STRIPE_BYTES) {
        return;
      }
      this.#stripes(this.#rest, 0, STRIPE_BYTES);
    }
    at = this.#stripes(bytes, at, to);
    this.#rest.set(bytes.subarray(at, to));
  }

  #stripes(bytes: Uint8Array, from: number, to: number): number {
    let [first = 0, second = 0, third = 0, fourth = 0] = this.#lanes;
    let at = from;
    for (; at + STRIPE_BYTES <= to; at += STRIPE_BYTES) {
      first = round(first, readUint32(bytes, at));
      second = round(second, readUint32(bytes, at + 4));
      third = round(third, readUint32(bytes, at + 8));
      fourth = round(fourth, readUint32(bytes, at + 12));
    }
    this.#lanes.set([first, second, third, fourth]);
    return at;
  }

  /** Unsigned. */
  get value(): number {
    const [first = 0, second = 0, third = 0, fourth = 0] = this.#lanes;
    const rest = this.#rest;
    const to = this.#length % STRIPE_BYTES;
    let hash =
      this.#length < STRIPE_BYTES
        ? PRIME_5
        : rotateLeft(first, 1) +
          rotateLeft(second, 7) +
          rotateLeft(third, 12) +
          rotateLeft(fourth, 18);
    hash = (hash + this.#length) | 0;
    let at = 0;
    for (; at + 4 <= to; at += 4) {
      hash = (hash + Math.imul(readUint32(rest, at), PRIME_3)) | 0;
      hash = Math.imul(rotateLeft(hash, 17), PRIME_4);
    }
    for (; at < to; at++) {
      hash = (hash + Math.imul(rest[at] ?? 0, PRIME_5)) | 0;
      hash = Math.imul(rotateLeft(hash, 11), PRIME_1);
    }
    hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
    hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
    return (hash ^ (hash >>> 16)) >>> 0;
  }
}

/**
 * Returns the hash of the bytes from `from` to before `to`, as an unsigned number; the seed is 0.
 */
export function xxh32(bytes: Uint8Array, from = 0, to = bytes.length): number {
  const hash = new Xxh32();
  hash.add(bytes, from, to);
  return hash.value;
}
