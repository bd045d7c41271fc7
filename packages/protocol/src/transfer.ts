// The two messages that make a slow transfer visible. Both are used only after `hello` agreed on them.
//
// A *receipt* tells the sender that a message is still arriving, which the buffers on the way hide
// from it. *Pieces* carry a large response to a client that sees only whole messages, as a browser does.

/** The least time between two receipts of a connection, and before the first. */
export const RECEIPT_INTERVAL_MS = 250;
/** The most bytes of a response in one piece. */
export const PIECE_BYTES = 16 * 1024;

/** The CBOR head of an unsigned integer in four bytes. */
const RECEIPT_HEAD = 0x1a;
const RECEIPT_BYTES = 5;
/** The CBOR head of a byte string with its length in two bytes. */
const PIECE_HEAD = 0x59;
const PIECE_HEAD_BYTES = 3;

/** @param count the requests or responses that have arrived whole; it wraps round at 2^32 */
export const encodeReceipt = (count: number): Uint8Array =>
  Uint8Array.of(RECEIPT_HEAD, count >>> 24, count >>> 16, count >>> 8, count);

/** Returns the count of a receipt; undefined for any other message. */
export function decodeReceipt(message: Uint8Array): number | undefined {
  return message.length === RECEIPT_BYTES && message[0] === RECEIPT_HEAD
    ? new DataView(message.buffer, message.byteOffset).getUint32(1)
    : undefined;
}

/** Returns the messages for a response, without copying it. The last one is an empty piece. */
export function encodePieces(chunks: readonly Uint8Array[]): Uint8Array[][] {
  const pieces: Uint8Array[][] = [];
  let parts: Uint8Array[] = [];
  let length = 0;
  const endPiece = (): void => {
    pieces.push([Uint8Array.of(PIECE_HEAD, length >>> 8, length), ...parts]);
    parts = [];
    length = 0;
  };
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      if (length === PIECE_BYTES) {
        endPiece();
      }
      const part = chunk.subarray(at, at + PIECE_BYTES - length);
      parts.push(part);
      length += part.length;
      at += part.length;
    }
  }
  endPiece();
  return [...pieces, [Uint8Array.of(PIECE_HEAD, 0, 0)]];
}

/** Returns a view of the bytes in a piece; undefined for any other message. */
export function decodePiece(message: Uint8Array): Uint8Array | undefined {
  const length = ((message[1] ?? 0) << 8) | (message[2] ?? 0);
  return message[0] === PIECE_HEAD && message.length === PIECE_HEAD_BYTES + length
    ? message.subarray(PIECE_HEAD_BYTES)
    : undefined;
}
