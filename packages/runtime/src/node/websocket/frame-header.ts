// Reads the header of a WebSocket frame (RFC 6455, section 5.2), which may arrive in pieces. Its
// state is a few numbers, because each further object of a connection is a likely cache miss.

const MASK_BYTES = 4;

export class FrameHeader {
  /** The bytes that have arrived. */
  sizeBytes = 0;
  isWhole = false;
  /** The first byte: FIN, three reserved bits, and the opcode. */
  kind = 0;
  isMasked = false;
  payloadBytes = 0;
  /** The masking key, with its first byte in the highest bits. */
  mask = 0;
  #maskAt = 2;

  /** Takes bytes from `start` on, until the header is whole. Returns the position behind them. */
  read(bytes: Uint8Array, start: number): number {
    let at = start;
    while (at < bytes.length && !this.isWhole) {
      const byte = bytes[at++] as number;
      const index = this.sizeBytes++;
      if (index === 0) {
        this.kind = byte;
      } else if (index === 1) {
        this.#readLengthCode(byte);
      } else if (index < this.#maskAt) {
        this.payloadBytes = this.payloadBytes * 256 + byte;
      } else {
        this.mask = (this.mask << 8) | byte;
      }
      this.isWhole = this.sizeBytes === this.#maskAt + (this.isMasked ? MASK_BYTES : 0);
    }
    return at;
  }

  /** Expects the next header. The fields of this one stay until its bytes come. */
  reset(): void {
    this.sizeBytes = 0;
    this.isWhole = false;
  }

  /** Returns the bytes of a whole header. A length beyond 2^53 may come out as another such length. */
  toBytes(): Uint8Array {
    const bytes = new Uint8Array(this.#maskAt + MASK_BYTES);
    const view = new DataView(bytes.buffer);
    let lengthCode = this.payloadBytes;
    if (this.#maskAt === 4) {
      lengthCode = 126;
      view.setUint16(2, this.payloadBytes);
    } else if (this.#maskAt === 10) {
      lengthCode = 127;
      view.setBigUint64(2, BigInt(Math.min(this.payloadBytes, 2 ** 63)));
    }
    view.setUint8(0, this.kind);
    view.setUint8(1, (this.isMasked ? 128 : 0) | lengthCode);
    view.setInt32(this.#maskAt, this.mask);
    return bytes.subarray(0, this.isMasked ? bytes.length : this.#maskAt);
  }

  #readLengthCode(byte: number): void {
    const code = byte & 127;
    this.isMasked = byte > 127;
    this.mask = 0;
    this.payloadBytes = code < 126 ? code : 0;
    this.#maskAt = code < 126 ? 2 : code === 126 ? 4 : 10;
  }
}
