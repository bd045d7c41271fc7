import { encodePieces, encodeReceipt, PIECE_BYTES } from "@millrace/protocol";
import { expect, it } from "vitest";
import { Download } from "./download.js";

const response = new Uint8Array(PIECE_BYTES + 1).fill(0x83);
const [full, short, end] = encodePieces([response]).map((chunks) => Buffer.concat(chunks));

it("joins the pieces of one response after another", () => {
  const download = new Download();
  const taken = [full, short, end, full, short, end].map((piece) => download.take(piece));
  expect(taken).toEqual([undefined, undefined, response, undefined, undefined, response]);
});

it.each([
  { what: "a response between pieces", first: full, second: response },
  { what: "a piece after a short one", first: short, second: short },
])("refuses $what", ({ first, second }) => {
  const download = new Download();
  download.take(first);
  expect(() => download.take(second)).toThrow("PROTOCOL_VIOLATION");
});

it("gives receipts for a slow response, and none for many quick ones", () => {
  const download = new Download();
  for (let nowMs = 0; nowMs < 1_000; nowMs += 100) {
    expect(download.advance(nowMs)).toBeUndefined();
    download.take(response);
  }
  const receipts = [1_000, 1_250, 1_300].map((nowMs) => download.advance(nowMs));
  expect(receipts).toEqual([undefined, encodeReceipt(10), undefined]);
});
