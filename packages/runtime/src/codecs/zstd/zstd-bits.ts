// The two ways in which zstd reads bits (RFC 8878, section 4): entropy tables are written forwards,
// what they encode backwards from the end. Both are little-endian.

import { viewOf } from "../byte-copier.js";
import { malformed } from "../codec-errors.js";
import { readUint32 } from "../little-endian.js";

/** The place of the highest set bit; `value` is not 0. */
export const highestBit = (value: number): number => 31 - Math.clz32(value);

/** At most 25 bits can be taken from a word that begins within a byte. */
const BITS_AT_ONCE_MAX = 25;

export class ForwardBits {
  readonly #bytes: Uint8Array;
  #at: number;

  /** Begins at a byte. */
  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.#at = at * 8;
  }

  /** @param count at most 25 */
  read(count: number): number {
    const value = this.peek(count);
    this.#at += count;
    return value;
  }

  peek(count: number): number {
    return (readUint32(this.#bytes, this.#at >>> 3) >>> (this.#at & 7)) & ((1 << count) - 1);
  }

  /** Where the next whole byte is. */
  get end(): number {
    return (this.#at + 7) >>> 3;
  }

  /** Goes on at the next whole byte. */
  align(): void {
    this.#at = this.end * 8;
  }
}

export class BackwardBits {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #from: number;
  /** The last bit from which a whole word can be read. */
  readonly #lastWordBit: number;
  /** Bits that are left; below 0 when more were taken than there are. */
  left: number;

  /** The last byte's highest set bit marks the end. @throws ComputeError `MALFORMED` */
  constructor(bytes: Uint8Array, from: number, to: number) {
    const last = to > from ? (bytes[to - 1] ?? 0) : 0;
    if (last === 0) {
      throw malformed("a zstd bit stream has no end");
    }
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#from = from;
    this.#lastWordBit = (bytes.length - from - 4) * 8 + 7;
    this.left = (to - from - 1) * 8 + highestBit(last);
  }

  /** Bits in front of the first one are 0. @param count at most 25 */
  read(count: number): number {
    this.left -= count;
    const at = this.left;
    return at >= 0 && at <= this.#lastWordBit
      ? (this.#view.getInt32(this.#from + (at >>> 3), true) >> (at & 7)) & ((1 << count) - 1)
      : this.#readAtEdge(count);
  }

  /** @param count at most 31 */
  readLong(count: number): number {
    return count <= BITS_AT_ONCE_MAX
      ? this.read(count)
      : this.read(count - 16) * 0x10000 + this.read(16);
  }

  #readAtEdge(count: number): number {
    const at = this.left;
    if (at >= 0) {
      return (readUint32(this.#bytes, this.#from + (at >>> 3)) >>> (at & 7)) & ((1 << count) - 1);
    }
    const there = count + this.left;
    return there <= 0
      ? 0
      : (readUint32(this.#bytes, this.#from) & ((1 << there) - 1)) << -this.left;
  }
}
