// Writes the fields of one message into pieces of memory. Record batches become pieces as they are,
// without copying.

import { createTextEncoder } from "@millrace/runtime";

const PIECE_BYTES = 512;
const TWO_32 = 0x100000000;
const encoder = createTextEncoder();

export class Writer {
  readonly #pieces: Uint8Array[] = [];
  #sizeBytes = 0;
  #piece = new Uint8Array(PIECE_BYTES);
  #view = new DataView(this.#piece.buffer);
  /** The bytes before this position are in `#pieces`. */
  #from = 0;
  #at = 0;
  /** The version of the message's API, which determines its fields. */
  version = 0;
  /** Whether lengths are compact and structs end with tagged fields (KIP-482). */
  isFlexible = false;

  int8(value: number): void {
    const at = this.#room(1);
    this.#view.setInt8(at, value);
  }

  int16(value: number): void {
    const at = this.#room(2);
    this.#view.setInt16(at, value);
  }

  int32(value: number): void {
    const at = this.#room(4);
    this.#view.setInt32(at, value);
  }

  /** `value` is a safe integer. */
  int64(value: number): void {
    const at = this.#room(8);
    this.#view.setInt32(at, Math.floor(value / TWO_32));
    this.#view.setUint32(at + 4, value >>> 0);
  }

  float64(value: number): void {
    const at = this.#room(8);
    this.#view.setFloat64(at, value);
  }

  /** At most 32 bits, unsigned. */
  varint(value: number): void {
    let rest = value;
    while (rest > 0x7f) {
      this.int8((rest & 0x7f) | 0x80);
      rest >>>= 7;
    }
    this.int8(rest);
  }

  /** A copy. */
  bytes(bytes: Uint8Array): void {
    const at = this.#room(bytes.length);
    this.#piece.set(bytes, at);
  }

  /** The chunk itself: it must not change until the message has left. */
  chunk(bytes: Uint8Array): void {
    this.#endPiece();
    this.#pieces.push(bytes);
    this.#sizeBytes += bytes.length;
  }

  static utf8(text: string): Uint8Array {
    return encoder.encode(text);
  }

  /** All that was written. Nothing may be written afterwards. */
  end(): { readonly chunks: readonly Uint8Array[]; readonly sizeBytes: number } {
    this.#endPiece();
    return { chunks: this.#pieces, sizeBytes: this.#sizeBytes };
  }

  #endPiece(): void {
    if (this.#at > this.#from) {
      this.#pieces.push(this.#piece.subarray(this.#from, this.#at));
      this.#sizeBytes += this.#at - this.#from;
      this.#from = this.#at;
    }
  }

  /** Where the next bytes go. */
  #room(bytes: number): number {
    if (this.#at + bytes > this.#piece.length) {
      this.#endPiece();
      this.#piece = new Uint8Array(Math.max(this.#piece.length * 2, bytes));
      this.#view = new DataView(this.#piece.buffer);
      this.#from = 0;
      this.#at = 0;
    }
    const at = this.#at;
    this.#at += bytes;
    return at;
  }
}
