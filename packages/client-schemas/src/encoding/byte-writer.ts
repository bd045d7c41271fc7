// Writes the primitives of Avro and Protobuf.

const scratch = new DataView(new ArrayBuffer(8));
const scratchBytes = new Uint8Array(scratch.buffer);

export class ByteWriter {
  #bytes = new Uint8Array(64);
  #length = 0;

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Writes a safe integer that is not negative. */
  varint(value: number): void {
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) {
      this.byte((rest % 128) | 0x80);
    }
    this.byte(rest);
  }

  /** Writes a negative number as its two's complement. */
  varint64(value: bigint): void {
    let rest = BigInt.asUintN(64, value);
    for (; rest >= 128n; rest >>= 7n) {
      this.byte(Number(rest & 0x7fn) | 0x80);
    }
    this.byte(Number(rest));
  }

  zigzag(value: number): void {
    this.varint(value < 0 ? -2 * value - 1 : 2 * value);
  }

  zigzag64(value: bigint): void {
    this.varint64((value << 1n) ^ (value >> 63n));
  }

  /** Writes the number that `fill` puts at the start of the view. */
  fixed(length: 4 | 8, fill: (view: DataView) => void): void {
    fill(scratch);
    this.raw(scratchBytes.subarray(0, length));
  }

  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  #reserve(count: number): void {
    if (this.#length + count > this.#bytes.length) {
      const larger = new Uint8Array(2 * (this.#length + count));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
  }
}
