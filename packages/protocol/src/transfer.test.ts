import { expect, it } from "vitest";
import {
  decodePiece,
  decodeReceipt,
  encodePieces,
  encodeReceipt,
  PIECE_BYTES,
} from "./transfer.js";

const hexOf = (chunks: Uint8Array[]): string => Buffer.concat(chunks).toString("hex");

it("writes the bytes that the protocol's page shows", () => {
  expect(hexOf([encodeReceipt(7)])).toBe("1a00000007");
  expect(encodePieces([Uint8Array.of(0x83), Uint8Array.of(1)]).map(hexOf)).toEqual([
    "5900028301",
    "590000",
  ]);
});

it("wraps a receipt's count round", () => {
  expect(decodeReceipt(encodeReceipt(2 ** 32 - 1))).toBe(2 ** 32 - 1);
  expect(decodeReceipt(encodeReceipt(2 ** 32 + 3))).toBe(3);
});

it.each([2 * PIECE_BYTES - 1, 2 * PIECE_BYTES, 2 * PIECE_BYTES + 1])(
  "splits %i bytes into full pieces, a rest and an end",
  (length) => {
    const bytes = Uint8Array.from({ length }, (_, at) => at % 251);
    const chunks = [bytes.subarray(0, 10), bytes.subarray(10), new Uint8Array(0)];
    const pieces = encodePieces(chunks).map((piece) => decodePiece(Buffer.concat(piece)));
    expect(pieces).toHaveLength(Math.ceil(length / PIECE_BYTES) + 1);
    expect(hexOf(pieces)).toBe(hexOf([bytes]));
  },
);

it.each(["", "59", "5900", "59000201", "1a000000", "1a0000000000", "830100a0"])(
  "takes %j for neither",
  (hex) => {
    const message = Buffer.from(hex, "hex");
    expect([decodePiece(message), decodeReceipt(message)]).toEqual([undefined, undefined]);
  },
);
