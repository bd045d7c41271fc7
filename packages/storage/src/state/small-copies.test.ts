import { BufferPool } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { SmallCopies } from "./small-copies.js";

const bytesOf = (length: number, value: number): Uint8Array => new Uint8Array(length).fill(value);

const create = () => new SmallCopies(new BufferPool({ maxFreeBytes: 1_000_000 }));

describe("copies of small batches", () => {
  it("stay what they were, whatever is copied after them and whatever becomes of the original", () => {
    const copies = create();
    const originals = Array.from({ length: 300 }, (_, index) => bytesOf(1 + index * 40, index));
    const made = originals.map((original) => copies.copy(original).bytes);
    for (const original of originals) {
      original.fill(0xee);
    }
    for (const [index, copy] of made.entries()) {
      expect(copy).toEqual(bytesOf(1 + index * 40, index));
    }
  });

  it("share memory, so that a thousand of them are no thousand buffers", () => {
    const copies = create();
    const buffers = new Set(
      Array.from({ length: 1_000 }, () => copies.copy(bytesOf(1_100, 1)).bytes.buffer),
    );
    expect(buffers.size).toBeLessThan(20);
  });

  it("reuse a chunk only when all of its copies are released", () => {
    const copies = create();
    const kept = copies.copy(bytesOf(10_000, 1));
    const buffers = new Set();
    for (let count = 0; count < 100; count++) {
      const { bytes, hold } = copies.copy(bytesOf(10_000, 2));
      buffers.add(bytes.buffer);
      hold.release();
    }
    expect(kept.bytes).toEqual(bytesOf(10_000, 1));
    expect(buffers.size).toBe(2);
  });
});
