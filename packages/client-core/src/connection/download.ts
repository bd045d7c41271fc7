// The response that a connection is receiving: its pieces, and whether it is slow. Pure.

import {
  decodePiece,
  encodeReceipt,
  MillraceError,
  PIECE_BYTES,
  RECEIPT_INTERVAL_MS,
} from "@millrace/protocol";

export class Download {
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #responseCount = 0;
  /** Undefined between responses. */
  #receiptDueMs: number | undefined;
  #isSlow = false;

  /** The bytes in the pieces of the unfinished response. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the unfinished response has needed a receipt. */
  get isSlow(): boolean {
    return this.#isSlow;
  }

  /** Notes more bytes of an unfinished response. Returns a receipt if one is due. */
  advance(nowMs: number): Uint8Array | undefined {
    this.#receiptDueMs ??= nowMs + RECEIPT_INTERVAL_MS;
    if (nowMs < this.#receiptDueMs) {
      return undefined;
    }
    this.#receiptDueMs = nowMs + RECEIPT_INTERVAL_MS;
    this.#isSlow = true;
    return encodeReceipt(this.#responseCount);
  }

  /**
   * Takes a response or a piece. Returns the response once it is whole.
   * @throws MillraceError `PROTOCOL_VIOLATION`
   */
  take(message: Uint8Array): Uint8Array | undefined {
    const piece = decodePiece(message);
    if (piece !== undefined && piece.length > 0) {
      this.#add(piece);
      return undefined;
    }
    if (piece === undefined && this.#bytes > 0) {
      throw new MillraceError("PROTOCOL_VIOLATION", "a message between the pieces of a response");
    }
    return this.end(piece === undefined ? message : this.#join());
  }

  /** Notes that a response has arrived whole, and returns it. */
  end(response: Uint8Array): Uint8Array {
    this.#responseCount++;
    this.#receiptDueMs = undefined;
    this.#isSlow = false;
    return response;
  }

  #add(piece: Uint8Array): void {
    // Many tiny pieces would take far more memory than their bytes.
    if (this.#bytes % PIECE_BYTES !== 0) {
      throw new MillraceError("PROTOCOL_VIOLATION", "a short piece in the middle of a response");
    }
    this.#bytes += piece.length;
    this.#pieces.push(piece);
  }

  #join(): Uint8Array {
    const response = new Uint8Array(this.#bytes);
    let at = 0;
    for (const piece of this.#pieces) {
      response.set(piece, at);
      at += piece.length;
    }
    this.#pieces = [];
    this.#bytes = 0;
    return response;
  }
}
