// xxHash64 (the specification at github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md): the
// checksum of zstd frames. BigInt is too slow for the stripes, so they use pairs of 32-bit integers.

import { readUint32 } from "../little-endian.js";
import type { Steps } from "../steps.js";

const PRIME_1 = 0x9e3779b185ebca87n;
const PRIME_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME_3 = 0x165667b19e3779f9n;
const PRIME_4 = 0x85ebca77c2b2ae63n;
const PRIME_5 = 0x27d4eb2f165667c5n;
const STRIPE_BYTES = 32;
/** The bytes between two pauses. */
const STEP_BYTES = 4_096 * STRIPE_BYTES;

const lowOf = (value: bigint): number => Number(BigInt.asIntN(32, value));
const highOf = (value: bigint): number => lowOf(value >> 32n);
const [PRIME_1_LOW, PRIME_1_HIGH] = [lowOf(PRIME_1), highOf(PRIME_1)];
const [PRIME_2_LOW, PRIME_2_HIGH] = [lowOf(PRIME_2), highOf(PRIME_2)];

/** Returns the upper half of the product of two 64-bit numbers, modulo 2^64. */
function productHigh(aLow: number, aHigh: number, bLow: number, bHigh: number): number {
  const a0 = aLow & 0xffff;
  const a1 = aLow >>> 16;
  const b0 = bLow & 0xffff;
  const b1 = bLow >>> 16;
  const middle = (Math.imul(a1, b0) + (Math.imul(a0, b0) >>> 16)) | 0;
  const otherMiddle = (Math.imul(a0, b1) + (middle & 0xffff)) | 0;
  const carried = Math.imul(a1, b1) + (middle >>> 16) + (otherMiddle >>> 16);
  return (carried + Math.imul(aLow, bHigh) + Math.imul(aHigh, bLow)) | 0;
}

/** One of the four accumulators, each of which takes every fourth word of 8 bytes. */
class Accumulator {
  #low: number;
  #high: number;

  constructor(start: bigint) {
    this.#low = lowOf(start);
    this.#high = highOf(start);
  }

  get value(): bigint {
    return (BigInt(this.#high >>> 0) << 32n) | BigInt(this.#low >>> 0);
  }

  /** Applies `round` to the word at `from`, and to the one in each further stripe before `to`. */
  add(bytes: Uint8Array, from: number, to: number): void {
    let low = this.#low;
    let high = this.#high;
    for (let at = from; at < to; at += STRIPE_BYTES) {
      const wordLow = readUint32(bytes, at) | 0;
      const wordHigh = readUint32(bytes, at + 4) | 0;
      const sumLow = (low + Math.imul(wordLow, PRIME_2_LOW)) | 0;
      const carry = sumLow >>> 0 < low >>> 0 ? 1 : 0;
      const sumHigh =
        (high + productHigh(wordLow, wordHigh, PRIME_2_LOW, PRIME_2_HIGH) + carry) | 0;
      const rotatedLow = (sumLow << 31) | (sumHigh >>> 1);
      const rotatedHigh = (sumHigh << 31) | (sumLow >>> 1);
      low = Math.imul(rotatedLow, PRIME_1_LOW);
      high = productHigh(rotatedLow, rotatedHigh, PRIME_1_LOW, PRIME_1_HIGH);
    }
    this.#low = low;
    this.#high = high;
  }
}

const wrap = (value: bigint): bigint => BigInt.asUintN(64, value);

const rotateLeft = (value: bigint, bits: bigint): bigint =>
  wrap((value << bits) | (wrap(value) >> (64n - bits)));

const round = (lane: bigint, word: bigint): bigint =>
  wrap(rotateLeft(lane + word * PRIME_2, 31n) * PRIME_1);

/** Returns the hash of the whole stripes before `end`. */
function* hashStripes(bytes: Uint8Array, end: number): Steps<bigint> {
  const lanes = [PRIME_1 + PRIME_2, PRIME_2, 0n, -PRIME_1].map((start) => new Accumulator(start));
  for (let at = 0; at < end; at += STEP_BYTES) {
    for (const [index, lane] of lanes.entries()) {
      lane.add(bytes, at + 8 * index, Math.min(end, at + STEP_BYTES));
    }
    yield;
  }
  const [first = 0n, second = 0n, third = 0n, fourth = 0n] = lanes.map(({ value }) => value);
  let hash =
    rotateLeft(first, 1n) +
    rotateLeft(second, 7n) +
    rotateLeft(third, 12n) +
    rotateLeft(fourth, 18n);
  for (const lane of [first, second, third, fourth]) {
    hash = wrap((hash ^ round(0n, lane)) * PRIME_1 + PRIME_4);
  }
  return hash;
}

/** Returns the hash of the bytes; the seed is 0. */
export function* xxh64(bytes: Uint8Array): Steps<bigint> {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let at = length - (length % STRIPE_BYTES);
  let hash = (at === 0 ? PRIME_5 : yield* hashStripes(bytes, at)) + BigInt(length);
  for (; at + 8 <= length; at += 8) {
    hash = rotateLeft(hash ^ round(0n, view.getBigUint64(at, true)), 27n) * PRIME_1 + PRIME_4;
  }
  for (; at + 4 <= length; at += 4) {
    hash = rotateLeft(hash ^ (BigInt(view.getUint32(at, true)) * PRIME_1), 23n) * PRIME_2 + PRIME_3;
  }
  for (; at < length; at++) {
    hash = rotateLeft(hash ^ (BigInt(view.getUint8(at)) * PRIME_5), 11n) * PRIME_1;
  }
  hash = wrap(hash);
  hash = wrap((hash ^ (hash >> 33n)) * PRIME_2);
  hash = wrap((hash ^ (hash >> 29n)) * PRIME_3);
  return hash ^ (hash >> 32n);
}
