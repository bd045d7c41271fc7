import { expect, it } from "vitest";
import { EnvelopeHashTable } from "./envelope-hash-table.js";

it("finds every live envelope of a hash through growth, removals and equal hashes", () => {
  const live = new Map<number, number>();
  const index = new EnvelopeHashTable((offset) => live.has(offset));
  const expected = (hash: number) => [...live.keys()].filter((offset) => live.get(offset) === hash);
  expect(index.offsetsOf(0)).toEqual([]);
  for (let offset = 0; offset < 3_000; offset++) {
    const hash = Math.imul((offset * offset) % 1_201, 0x9e3779b1);
    const isShared = expected(hash).length > 0;
    live.set(offset, hash);
    expect(index.add(hash, offset) || !isShared).toBe(true);
    live.delete((offset * 7_919) % (offset + 13));
  }
  for (const hash of live.values()) {
    expect(index.offsetsOf(hash)).toEqual(expected(hash));
  }
});
