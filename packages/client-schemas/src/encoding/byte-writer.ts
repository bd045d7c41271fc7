// Writes the primitives of Avro and Protobuf.

import { writeUtf8 } from "@millrace/protocol";
import { at } from "./data-error.js";
import { wellFormed } from "./scalars.js";

const VARINT_BYTES_MAX = 10;
/** A larger buffer is not kept for the next value. */
const SPARE_BYTES_MAX = 64 * 1024;

export class ByteWriter {
  static #spare: ByteWriter | undefined;
  #bytes = new Uint8Array(1024);
  #view = new DataView(this.#bytes.buffer);
  /** The number of bytes written. Setting it drops the later ones. */
  length = 0;

  /** Returns the bytes that `write` writes. */
  static bytesOf(write: (out: ByteWriter) => void): Uint8Array {
    // A getter of the value may write another value meanwhile.
    const out = ByteWriter.#spare ?? new ByteWriter();
    ByteWriter.#spare = undefined;
    out.length = 0;
    write(out);
    ByteWriter.#spare = out.#bytes.length > SPARE_BYTES_MAX ? undefined : out;
    return out.#bytes.slice(0, out.length);
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.length++] = value;
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Writes a negative number as its two's complement in 64 bits. */
  varint(value: number | bigint): void {
    this.#reserve(VARINT_BYTES_MAX);
    if (typeof value === "number" && value >= 0) {
      this.length = this.#putVarint(this.length, value);
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest > Number.MAX_SAFE_INTEGER; rest >>= 7n) {
      this.byte(Number(rest & 0x7fn) | 0x80);
    }
    this.varint(Number(rest));
  }

  zigzag(value: number | bigint): void {
    if (typeof value === "number" && Math.abs(value) < 2 ** 52) {
      this.varint(value < 0 ? -2 * value - 1 : 2 * value);
    } else {
      this.varint((BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
    }
  }

  fixed32(value: number): void {
    this.#reserve(4).setUint32(this.#pass(4), value, true);
  }

  fixed64(value: bigint): void {
    this.#reserve(8).setBigUint64(this.#pass(8), value, true);
  }

  float(value: number): void {
    this.#reserve(4).setFloat32(this.#pass(4), value, true);
  }

  double(value: number): void {
    this.#reserve(8).setFloat64(this.#pass(8), value, true);
  }

  /**
   * Writes the text behind its size.
   * @param factor 2 for the zigzag encoding
   * @throws DataError
   */
  text(text: string, factor: 1 | 2): void {
    const start = this.beginSized();
    this.#reserve(3 * text.length);
    const size = writeUtf8(this.#bytes, start, text);
    if (size !== text.length) {
      wellFormed(text);
    }
    this.length += size;
    this.endSized(start, factor);
  }

  /** Leaves room for the size of what follows, and returns the argument for `endSized`. */
  beginSized(): number {
    this.byte(0);
    return this.length;
  }

  endSized(start: number, factor: 1 | 2 = 1): void {
    const size = factor * (this.length - start);
    if (size >= 128) {
      const extra = Math.floor((31 - Math.clz32(size)) / 7);
      this.#reserve(extra);
      this.#bytes.copyWithin(start + extra, start, this.length);
      this.length += extra;
    }
    this.#putVarint(start - 1, size);
  }

  isZeroFrom(start: number): boolean {
    let next = start;
    while (next < this.length && this.#bytes[next] === 0) {
      next++;
    }
    return next === this.length;
  }

  /** Returns the position behind the number. */
  #putVarint(start: number, value: number): number {
    let next = start;
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) {
      this.#bytes[next++] = (rest & 0x7f) | 0x80;
    }
    this.#bytes[next] = rest;
    return next + 1;
  }

  #pass(count: number): number {
    this.length += count;
    return this.length - count;
  }

  #reserve(count: number): DataView {
    if (this.length + count > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(this.length + count, 2 * this.#bytes.length));
      larger.set(this.#bytes);
      this.#bytes = larger;
      this.#view = new DataView(larger.buffer);
    }
    return this.#view;
  }
}

/** Checks and writes a value of one type, at a depth of nesting. @throws DataError */
export type Write = (out: ByteWriter, value: unknown, depth: number) => void;

/** Writes a field or an item, and adds its name or index to the path of an error. */
export function writeMember(
  write: Write,
  step: string | number,
  out: ByteWriter,
  value: unknown,
  depth: number,
): void {
  try {
    write(out, value, depth);
  } catch (error) {
    throw at(step, error);
  }
}
