// Reads the fields of one message, never behind its end. The reader bounds a peer's input before it
// allocates: every length is checked against the remaining bytes, and all arrays together against a
// number of elements.

import { ProtocolError } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";

/**
 * Elements of all arrays in one message: each takes memory, however few bytes it has on the wire.
 */
export const ELEMENTS_MAX = 40_000;
const VARINT_BYTES_MAX = 5;
const TWO_32 = 0x100000000;
const decoder = createTextDecoder();

const malformed = (problem: string): ProtocolError => new ProtocolError("INVALID_REQUEST", problem);

export class Reader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;
  #elementsLeft = ELEMENTS_MAX;
  /** The version of the message's API, which determines its fields. */
  version = 0;
  /** Whether lengths are compact and structs end with tagged fields (KIP-482). */
  isFlexible = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get at(): number {
    return this.#at;
  }

  get bytesLeft(): number {
    return this.#bytes.length - this.#at;
  }

  int8(): number {
    return this.#view.getInt8(this.#take(1));
  }

  int16(): number {
    return this.#view.getInt16(this.#take(2));
  }

  uint16(): number {
    return this.#view.getUint16(this.#take(2));
  }

  int32(): number {
    return this.#view.getInt32(this.#take(4));
  }

  /**
   * Exact within the safe integers; outside them the result is not a safe integer either, so
   * callers can tell.
   */
  int64(): number {
    const at = this.#take(8);
    return this.#view.getInt32(at) * TWO_32 + this.#view.getUint32(at + 4);
  }

  float64(): number {
    return this.#view.getFloat64(this.#take(8));
  }

  /** An unsigned varint of at most 32 bits. */
  varint(): number {
    let value = 0;
    for (let index = 0; index < VARINT_BYTES_MAX; index++) {
      const byte = this.#view.getUint8(this.#take(1));
      value += (byte & 0x7f) * 2 ** (7 * index);
      if (byte < 0x80) {
        return value;
      }
    }
    throw malformed(`a varint at byte ${this.#at} is longer than ${VARINT_BYTES_MAX} bytes`);
  }

  /** A view, valid as long as the message. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  text(length: number): string {
    return decoder.decode(this.bytes(length));
  }

  /** The length of an array, for which there is room. */
  count(length: number): number {
    // Every element that matters has at least one byte.
    if (length > this.bytesLeft) {
      throw malformed(
        `an array at byte ${this.#at} claims ${length} elements; ${this.bytesLeft} bytes are left`,
      );
    }
    if (length > this.#elementsLeft) {
      throw malformed(
        `a message has at most ${ELEMENTS_MAX} elements in all its lists; divide them among several requests`,
      );
    }
    this.#elementsLeft -= length;
    return length;
  }

  #take(length: number): number {
    const at = this.#at;
    if (length < 0 || length > this.#bytes.length - at) {
      throw malformed(`the message ends at byte ${this.#bytes.length}, inside a field`);
    }
    this.#at = at + length;
    return at;
  }
}
