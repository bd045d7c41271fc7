// Reads the primitives of Avro and Protobuf.

import { isUtf8 } from "@millrace/protocol";
import { decodeUtf8 } from "@millrace/runtime";
import { DataError } from "./data-error.js";

const scratch = new DataView(new ArrayBuffer(8));
const scratchBytes = new Uint8Array(scratch.buffer);

const tooLong = (): DataError => new DataError("a number in the data is too long");

export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #position: number;

  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#position = start;
    this.#end = end;
  }

  get isAtEnd(): boolean {
    return this.#position === this.#end;
  }

  /** Returns a view of the next bytes. */
  take(length: number): Uint8Array {
    return this.#bytes.subarray(this.#advance(length), this.#position);
  }

  /** Returns a reader of the next bytes. */
  part(length: number): ByteReader {
    return new ByteReader(this.#bytes, this.#advance(length), this.#position);
  }

  rest(): Uint8Array {
    return this.take(this.#end - this.#position);
  }

  byte(): number {
    return this.#bytes[this.#advance(1)] as number;
  }

  /** Reads a varint of at most 49 bits, such as a length or a tag. */
  varint(): number {
    const first = this.byte();
    const value = first < 0x80 ? first : this.#restOfVarint(first);
    if (value < 0) {
      throw tooLong();
    }
    return value;
  }

  /** Reads a varint of up to 64 bits, and returns the low 32 with a sign. */
  varint32(): number {
    const value = this.#restOfVarint(this.byte());
    return value < 0 ? Number(BigInt.asIntN(32, this.#longVarint(value))) : value | 0;
  }

  varint64(): bigint {
    const value = this.#restOfVarint(this.byte());
    return value < 0 ? this.#longVarint(value) : BigInt(value);
  }

  zigzag(): number {
    const value = this.varint();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }

  zigzag64(): bigint {
    const value = this.varint64();
    return (value >> 1n) ^ -(value & 1n);
  }

  /** Returns a view that begins with a number of fixed size, until the next call. */
  fixed(length: 4 | 8): DataView {
    const start = this.#advance(length);
    for (let index = 0; index < length; index++) {
      scratchBytes[index] = this.#bytes[start + index] as number;
    }
    return scratch;
  }

  text(length: number): string {
    const start = this.#advance(length);
    const text = decodeUtf8(this.#bytes, start, this.#position);
    if (text.includes("\uFFFD") && !isUtf8(this.#bytes, start, this.#position)) {
      throw new DataError("a string is not UTF-8");
    }
    return text;
  }

  /** Passes the next bytes, and returns their start. */
  #advance(length: number): number {
    const start = this.#position;
    if (length < 0 || length > this.#end - start) {
      throw new DataError("the data ends too early");
    }
    this.#position = start + length;
    return start;
  }

  /** If the varint has more than 49 bits, returns `-1 - bits` for the first 49. */
  #restOfVarint(first: number): number {
    let value = first & 0x7f;
    for (let byte = first, factor = 128; byte >= 0x80; factor *= 128) {
      if (factor === 2 ** 49) {
        return -1 - value;
      }
      byte = this.byte();
      value += (byte & 0x7f) * factor;
    }
    return value;
  }

  #longVarint(begun: number): bigint {
    const high = this.varint();
    if (high >= 2 ** 21) {
      throw tooLong();
    }
    return BigInt.asUintN(64, (BigInt(high) << 49n) | BigInt(-1 - begun));
  }
}
