// Reads the primitives of Avro and Protobuf.

import { createTextDecoder } from "@millrace/runtime";
import { DataError } from "./data-error.js";

const decoder = createTextDecoder({ fatal: true });

export class ByteReader {
  readonly #bytes: Uint8Array;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length;
  }

  /** Returns a view of the next bytes. */
  take(length: number): Uint8Array {
    if (length < 0 || length > this.#bytes.length - this.#position) {
      throw new DataError("the data ends too early");
    }
    this.#position += length;
    return this.#bytes.subarray(this.#position - length, this.#position);
  }

  rest(): Uint8Array {
    return this.take(this.#bytes.length - this.#position);
  }

  byte(): number {
    const byte = this.#bytes[this.#position];
    if (byte === undefined) {
      throw new DataError("the data ends too early");
    }
    this.#position += 1;
    return byte;
  }

  /** Reads a varint of at most 49 bits: a length, a tag or a 32-bit number. */
  varint(): number {
    let value = 0;
    for (let factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) {
        return value;
      }
    }
    throw new DataError("a number in the data is too long");
  }

  varint64(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) {
        return BigInt.asUintN(64, value);
      }
    }
    throw new DataError("a number in the data is too long");
  }

  zigzag(): number {
    const value = this.varint();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }

  zigzag64(): bigint {
    const value = this.varint64();
    return (value >> 1n) ^ -(value & 1n);
  }

  /** Returns a view of a number of fixed size. */
  fixed(length: 4 | 8): DataView {
    const bytes = this.take(length);
    return new DataView(bytes.buffer, bytes.byteOffset, length);
  }

  text(length: number): string {
    const bytes = this.take(length);
    try {
      return decoder.decode(bytes);
    } catch {
      throw new DataError("a string is not UTF-8");
    }
  }
}
