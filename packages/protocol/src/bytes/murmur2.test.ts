import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { fromHex, readVectors } from "../test-support/fixtures.js";
import { murmur2, partitionForKey, partitionForText } from "./murmur2.js";

interface Vector {
  readonly key: string;
  readonly hash: number;
  readonly partitionOf12: number;
}

// Computed by Kafka's own Utils.murmur2 and Utils.toPositive.
const vectors = readVectors<readonly Vector[]>("murmur2.json");

describe("murmur2", () => {
  it.each(vectors)("hashes $key as Kafka does", ({ key, hash, partitionOf12 }) => {
    expect(murmur2(fromHex(key))).toBe(hash);
    expect(partitionForKey(fromHex(key), 12)).toBe(partitionOf12);
  });

  it("puts every key on partition 0 of 1", () => {
    expect(vectors.every(({ key }) => partitionForKey(fromHex(key), 1) === 0)).toBe(true);
  });
});

it("gives a text the partition of its UTF-8, whatever text came before", async () => {
  const anyUnit = fc.nat(0xffff).map((unit) => String.fromCharCode(unit));
  const texts = fc.oneof(fc.string(), fc.string({ unit: anyUnit, maxLength: 700, size: "max" }));
  await fc.assert(
    fc.property(texts, (text) => {
      expect(partitionForText(text, 1_000_003)).toBe(
        partitionForKey(new TextEncoder().encode(text), 1_000_003),
      );
    }),
  );
});
