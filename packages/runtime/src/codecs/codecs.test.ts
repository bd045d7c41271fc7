// The codecs of our own, beyond the compute contract: against published values, hand-made frames and lies.
// Batches that Kafka compressed are read in packages/protocol/src/record-batch/kafka-compressed.test.ts.

import { constants, zstdCompressSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { createTextDecoder, createTextEncoder } from "../platform.js";
import {
  compressLz4,
  compressSnappy,
  decompressLz4 as lz4Steps,
  decompressSnappy as snappySteps,
} from "./block-codecs.js";
import { ByteCopier } from "./byte-copier.js";
import { kafkaFramingProblem } from "./kafka-framing.js";
import { joinSnappyStreams } from "./snappy.js";
import { atOnce, type Steps } from "./steps.js";
import { xxh32 } from "./xxh32.js";
import { xxh64 } from "./zstd/xxh64.js";
import { decompressZstd as zstdSteps } from "./zstd/zstd-decompress.js";

type Decompress = (bytes: Uint8Array, maxBytes: number) => Uint8Array;
const whole =
  (steps: (bytes: Uint8Array, maxBytes: number) => Steps<Uint8Array>): Decompress =>
  (bytes, maxBytes) =>
    atOnce(steps(bytes, maxBytes));
const decompressLz4 = whole(lz4Steps);
const decompressSnappy = whole(snappySteps);
const decompressZstd = whole(zstdSteps);

const text = (value: string): Uint8Array => createTextEncoder().encode(value);
const MIB = 1024 * 1024;

/** Bytes with repetitions near and far, as records have them. */
const content = fc
  .array(
    fc.record({
      piece: fc.uint8Array({ maxLength: 40 }),
      times: fc.integer({ min: 1, max: 1_000 }),
    }),
    { maxLength: 12 },
  )
  .map((pieces) => {
    const all: number[] = [];
    for (const { piece, times } of pieces) {
      for (let index = 0; index < times && all.length < 100_000; index++) {
        all.push(...piece);
      }
    }
    return Uint8Array.from(all);
  });

const codecs = [
  { name: "lz4", compress: compressLz4, decompress: decompressLz4 },
  { name: "snappy", compress: compressSnappy, decompress: decompressSnappy },
];

describe.each(codecs)("$name", ({ compress, decompress }) => {
  it("brings back any content, and counts it to the byte", async () => {
    await fc.assert(
      fc.property(content, (bytes) => {
        const packed = compress(bytes);
        expect(decompress(packed, bytes.length)).toEqual(bytes);
        if (bytes.length > 0) {
          expect(() => decompress(packed, bytes.length - 1)).toThrow(
            expect.objectContaining({ code: "TOO_LARGE" }),
          );
        }
      }),
      { numRuns: 60 },
    );
  });

  it("answers any bytes with bounded content or an error of its own", async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 400 }),
        fc.array(fc.tuple(fc.nat(399), fc.nat(255)), { maxLength: 6 }),
        fc.boolean(),
        (bytes, edits, isPacked) => {
          const input = isPacked ? compress(bytes) : bytes.slice();
          for (const [at, byte] of edits) {
            if (at < input.length) {
              input[at] = byte;
            }
          }
          try {
            expect(decompress(input, 1_000).length).toBeLessThanOrEqual(1_000);
          } catch (error) {
            expect(["MALFORMED", "TOO_LARGE"]).toContain((error as { code?: unknown }).code);
          }
        },
      ),
      { numRuns: 2_000 },
    );
  });

  it("reads a view into larger memory", () => {
    const packed = compress(text("to and fro, ".repeat(50)));
    const larger = new Uint8Array(packed.length + 14).fill(0xaa);
    larger.set(packed, 7);
    const view = larger.subarray(7, 7 + packed.length);
    expect(createTextDecoder().decode(decompress(view, 600))).toBe("to and fro, ".repeat(50));
  });
});

describe("xxHash32", () => {
  it.each([
    ["", 0x02cc5d05],
    ["a", 0x550d7456],
    ["abc", 0x32d153ff],
    ["Nobody inspects the spammish repetition", 0xe2293b2f],
  ])("of %j is the published value", (input, hash) => {
    expect(xxh32(text(input))).toBe(hash);
  });
});

/** A frame around hand-made blocks; `flags` beside the version's. */
function lz4Frame(flags: number, blocks: readonly number[][], trailer: readonly number[] = []) {
  const descriptor = Uint8Array.of(0x40 | flags, 0x40);
  const header = [0x04, 0x22, 0x4d, 0x18, ...descriptor, (xxh32(descriptor) >>> 8) & 0xff];
  const body = blocks.flatMap((block) => [block.length, 0, 0, 0, ...block]);
  return Uint8Array.from([...header, ...body, 0, 0, 0, 0, ...trailer]);
}

const littleEndian = (value: number): number[] =>
  [0, 8, 16, 24].map((shift) => (value >>> shift) & 0xff);

describe("an LZ4 frame", () => {
  const abcd = [0x40, 0x61, 0x62, 0x63, 0x64];
  /** A match of 4, 4 back, then one literal. */
  const repeatFour = [0x00, 4, 0, 0x10, 0x65];

  it("begins as Kafka's do: version 1, independent blocks of 64 KiB, no checksums", () => {
    expect([...compressLz4(text("x")).subarray(0, 7)]).toEqual([
      0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82,
    ]);
  });

  it("may have blocks that reach back into earlier ones, if it says so", () => {
    const linked = decompressLz4(lz4Frame(0, [abcd, repeatFour]), 100);
    expect(createTextDecoder().decode(linked)).toBe("abcdabcde");
    expect(() => decompressLz4(lz4Frame(0x20, [abcd, repeatFour]), 100)).toThrow("reaches back");
  });

  it("is refused when its content does not match its checksum", () => {
    const checksum = littleEndian(xxh32(text("abcd")));
    expect(decompressLz4(lz4Frame(0x24, [abcd], checksum), 4)).toEqual(text("abcd"));
    expect(() => decompressLz4(lz4Frame(0x24, [abcd], [1, 2, 3, 4]), 4)).toThrow("checksum");
  });

  it("may be followed by another, and by nothing else", () => {
    const frame = lz4Frame(0x20, [abcd]);
    expect(decompressLz4(Uint8Array.from([...frame, ...frame]), 8)).toEqual(text("abcdabcd"));
    expect(() => decompressLz4(Uint8Array.from([...frame, 0]), 8)).toThrow("not an LZ4 frame");
  });

  it("cannot read what an earlier frame left in the shared buffer", () => {
    const first = lz4Frame(0, [abcd]);
    const both = Uint8Array.from([...first, ...lz4Frame(0, [repeatFour])]);
    expect(() => decompressLz4(both, 100)).toThrow("reaches back");
  });

  it("keeps its content when another frame is decompressed during its pauses", () => {
    for (const length of [200_000, 5 * MIB]) {
      const content = Buffer.alloc(length, "first frame");
      const other = compressLz4(new Uint8Array(1_000));
      const steps = lz4Steps(compressLz4(content), length);
      let step = steps.next();
      for (; !step.done; step = steps.next()) {
        decompressLz4(other, 1_000);
      }
      decompressLz4(other, 1_000);
      expect(content.equals(step.value)).toBe(true);
    }
  });

  it("that expands without end is refused at the limit", () => {
    // 16 bytes of lengths for each 4,080 of output, again and again.
    const packed = compressLz4(new Uint8Array(32 * MIB));
    expect(packed.length).toBeLessThan(200_000);
    expect(() => decompressLz4(packed, MIB)).toThrow(
      expect.objectContaining({ code: "TOO_LARGE" }),
    );
  });
});

describe("Snappy", () => {
  it("is framed as the Java library does it", () => {
    const packed = compressSnappy(new Uint8Array(40_000));
    expect(createTextDecoder().decode(packed.subarray(1, 7))).toBe("SNAPPY");
    const view = new DataView(packed.buffer, packed.byteOffset);
    expect([view.getInt32(8), view.getInt32(12)]).toEqual([1, 1]);
    expect(view.getInt32(16)).toBeLessThan(packed.length - 24);
  });

  it("is read without framing, too", () => {
    // Length 9, literal "abc", a copy of 6 from 3 back.
    const bare = Uint8Array.of(9, 0x08, 0x61, 0x62, 0x63, 0x09, 0x03);
    expect(decompressSnappy(bare, 9)).toEqual(text("abcabcabc"));
  });

  it("reads a literal's length and a copy's distance of four bytes", () => {
    const bare = Uint8Array.of(7, 0xfc, 2, 0, 0, 0, 0x61, 0x62, 0x63, 0x0f, 3, 0, 0, 0);
    expect(decompressSnappy(bare, 7)).toEqual(text("abcabca"));
  });

  it("refuses a length that its bytes cannot give, before memory is taken for it", () => {
    const lie = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f, 0x00, 0x61);
    expect(() => decompressSnappy(lie, 2 ** 40)).toThrow("more than it can give");
  });

  it("refuses a literal whose length would lead back to where it began", () => {
    const loop = Uint8Array.of(4, 0xfc, 0xfa, 0xff, 0xff, 0xff, 0x61, 0x62);
    expect(() => decompressSnappy(loop, 4)).toThrow("does not fit");
  });
});

describe("zstd in JavaScript", () => {
  const compress = (bytes: Uint8Array, level: number): Uint8Array =>
    new Uint8Array(
      zstdCompressSync(bytes, { params: { [constants.ZSTD_c_compressionLevel]: level } }),
    );

  // The checksums that libzstd gives these contents.
  it.each([
    [0, 0x51d8e999],
    [1, 0xdb052768],
    [4, 0x4453cc1e],
    [31, 0x9b4d8ee1],
    [32, 0x16ff32b4],
    [77, 0x6280ead3],
    [400_003, 0x0d9f6ac9],
  ])("computes the checksum of %i bytes", (length, checksum) => {
    const content = Uint8Array.from({ length }, (_, at) => at % 251);
    expect(Number(BigInt.asUintN(32, atOnce(xxh64(content))))).toBe(checksum);
  });

  it("refuses content that does not match the frame's checksum", () => {
    const frame = Buffer.from("28b52ffd2451850000486d696c6c7261636520010045b41c01cb8faed0", "hex");
    expect(decompressZstd(frame, MIB)).toEqual(text("millrace ".repeat(9)));
    frame[frame.indexOf("m")] = 0x4d;
    expect(() => decompressZstd(frame, MIB)).toThrow(/checksum/);
  });

  it("refuses a block that is larger than the frame's window, as streaming decoders do", () => {
    const windowOf1KiB = [0x28, 0xb5, 0x2f, 0xfd, 0, 0];
    const runOf = (size: number): Uint8Array =>
      Uint8Array.of(...windowOf1KiB, (size << 3) | 3, size >> 5, 0, 7);
    expect(decompressZstd(runOf(1_024), MIB)).toHaveLength(1_024);
    expect(() => decompressZstd(runOf(1_025), MIB)).toThrow(/larger than it may be/);
  });

  it("brings back what the reference implementation wrote, at any level", async () => {
    await fc.assert(
      fc.property(content, fc.constantFrom(1, 3, 9, 19), (bytes, level) => {
        expect(decompressZstd(compress(bytes, level), bytes.length)).toEqual(bytes);
      }),
      { numRuns: 40 },
    );
  });

  it("reads tables, repeated matches and many blocks of long texts", async () => {
    const words = fc.array(fc.string({ minLength: 1, maxLength: 12 }), {
      minLength: 2,
      maxLength: 400,
    });
    await fc.assert(
      fc.property(words, fc.nat(), fc.constantFrom(1, 3, 7, 12, 19), (list, seed, level) => {
        let state = seed;
        const parts: string[] = [];
        for (let index = 0; index < 40_000; index++) {
          state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
          parts.push(
            list[(state >>> 8) % list.length] ?? "",
            state % 5 === 0 ? String(state) : " ",
          );
        }
        const bytes = text(parts.join(""));
        expect(Buffer.compare(decompressZstd(compress(bytes, level), bytes.length), bytes)).toBe(0);
      }),
      { numRuns: 15 },
    );
  });

  it("answers any bytes with bounded content or an error of its own", async () => {
    const packed = [1, 9, 19].map((level) =>
      compress(text("to and fro, and 1234567 more; ".repeat(40)), level),
    );
    await fc.assert(
      fc.property(
        fc.constantFrom(...packed),
        fc.array(fc.tuple(fc.nat(150), fc.nat(255)), { minLength: 1, maxLength: 4 }),
        (bytes, edits) => {
          const input = bytes.slice();
          for (const [at, byte] of edits) {
            input[6 + (at % (input.length - 6))] = byte;
          }
          try {
            expect(decompressZstd(input, 2_000).length).toBeLessThanOrEqual(2_000);
          } catch (error) {
            expect(["MALFORMED", "TOO_LARGE"]).toContain((error as { code?: unknown }).code);
          }
        },
      ),
      { numRuns: 5_000 },
    );
  });

  it("does no more for many small blocks than for few large ones, whatever window they ask for", () => {
    // Blocks of one literal each, behind a header that asks for a window of 64 MiB.
    const count = 60_000;
    const header = [0x28, 0xb5, 0x2f, 0xfd, 0x00, 16 << 3];
    const frame = new Uint8Array(header.length + 6 * count);
    frame.set(header);
    for (let index = 0; index < count; index++) {
      const isLast = Number(index === count - 1);
      frame.set([(3 << 3) | (2 << 1) | isLast, 0, 0, 0x08, 0x61, 0], header.length + 6 * index);
    }
    expect(decompressZstd(frame, 64 * MIB)).toEqual(new Uint8Array(count).fill(0x61));
  });

  it("takes no more memory than the blocks of a frame can fill, whatever window it asks for", () => {
    // One run of 5 bytes behind a header that asks for a window of 1 GiB.
    const frame = Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd, 0x00, 0xa0, 0x2b, 0, 0, 0x61);
    const before = process.memoryUsage().arrayBuffers;
    expect(decompressZstd(frame, 10)).toEqual(text("aaaaa"));
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(MIB);
  });

  it("refuses a size that its blocks cannot give", () => {
    // A single segment that declares 2 GiB - 1, with a run of 5 bytes.
    const lie = Uint8Array.of(
      ...[0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0xff, 0xff, 0xff, 0x7f, 0x2b, 0, 0, 0x61],
    );
    expect(() => decompressZstd(lie, 2 ** 40)).toThrow("more than it can give");
    expect(() => decompressZstd(lie, MIB)).toThrow(expect.objectContaining({ code: "TOO_LARGE" }));
  });

  it("skips skippable frames and reads the frames around them", () => {
    const frame = compress(text("mill"), 3);
    const skippable = [0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, 1, 2, 3];
    const both = Uint8Array.from([...frame, ...skippable, ...frame]);
    expect(decompressZstd(both, 8)).toEqual(text("millmill"));
  });
});

describe("ByteCopier", () => {
  it("repeats every short distance at every length, and stays inside its output", () => {
    for (let distance = 1; distance <= 9; distance++) {
      for (const length of [1, 2, 3, 4, 5, 7, 8, 9, 95, 96, 97, 1000]) {
        for (const spare of [0, 1, 4]) {
          const memory = new Uint8Array(distance + length + spare + 8).fill(0xee);
          const output = memory.subarray(0, -8);
          const pattern = Uint8Array.from({ length: distance }, (_, index) => index + 1);
          const copier = new ByteCopier(pattern, output);
          copier.literals(0, 0, distance);
          copier.match(distance, distance, length);
          const wrongAt = output
            .subarray(0, distance + length)
            .findIndex((byte, index) => byte !== pattern[index % distance]);
          expect([distance, length, wrongAt]).toEqual([distance, length, -1]);
          expect(memory.subarray(-8).every((byte) => byte === 0xee)).toBe(true);
        }
      }
    }
  });
});

describe("Kafka's framing", () => {
  it("takes every LZ4 frame that Millrace writes", async () => {
    await fc.assert(
      fc.property(content, (bytes) => {
        expect(kafkaFramingProblem("lz4", compressLz4(bytes))).toBeUndefined();
      }),
    );
  });

  it("joins Snappy streams into one with the same content", () => {
    const [one, two] = ["one", "two"].map((part) => compressSnappy(text(part)));
    const both = Uint8Array.of(...one, ...two);
    expect(joinSnappyStreams(one)).toBe(one);
    expect(joinSnappyStreams(both)).toEqual(Uint8Array.of(...one, ...two.subarray(16)));
    expect(decompressSnappy(both, MIB)).toEqual(text("onetwo"));
  });
});
