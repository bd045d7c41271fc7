// The kernels as WebAssembly and as JavaScript: against each other, against the Rust
// implementations in lz4-napi and snappy, and against the CRC by tables.

import * as fc from "fast-check";
import * as lz4 from "lz4-napi";
import * as snappy from "snappy";
import { afterEach, describe, expect, it, vi } from "vitest";
import { ComputeError } from "../compute.js";
import { crc32c } from "../crc32c.js";
import { copyOut } from "./copy-out.js";
import { FOLD_MEMORY_BYTES, foldingCrc32c } from "./folding-crc32c.js";
import { javaScriptEngine } from "./javascript-engine.js";
import { readLz4, writeLz4 } from "./lz4.js";
import { readSnappy, writeSnappy } from "./snappy.js";
import { atOnce } from "./steps.js";
import { webAssemblyEngine } from "./webassembly-engine.js";
import { type Engine, Workspaces } from "./workspaces.js";

const MIB = 1024 * 1024;

const engines: Record<string, Engine> = {
  WebAssembly: (length) => webAssemblyEngine(length) ?? expect.fail("no WebAssembly"),
  JavaScript: javaScriptEngine,
};

/** Workspaces in which an earlier job has left `byte` everywhere. */
const usedWorkspaces = (engine: Engine, byte: number): Workspaces =>
  new Workspaces((length) => {
    const instance = engine(length);
    instance.bytes.fill(byte);
    return instance;
  });

function readXerial(packed: Buffer): Buffer {
  const blocks: Buffer[] = [];
  for (let at = 16; at < packed.length; at += 4 + packed.readInt32BE(at)) {
    const block = packed.subarray(at + 4, at + 4 + packed.readInt32BE(at));
    blocks.push(snappy.uncompressSync(block) as Buffer);
  }
  return Buffer.concat(blocks);
}

const codecs = [
  {
    name: "lz4",
    write: writeLz4,
    read: readLz4,
    theirWrite: (bytes: Buffer) => lz4.compressFrameSync(bytes),
    theirRead: (packed: Buffer) => lz4.decompressFrameSync(packed),
  },
  {
    name: "snappy",
    write: writeSnappy,
    read: readSnappy,
    theirWrite: (bytes: Buffer) => snappy.compressSync(bytes),
    theirRead: readXerial,
  },
];

function noise(length: number, seed: number): Buffer {
  let state = seed;
  return Buffer.alloc(length).map(() => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) | 0;
    return state >>> 24;
  }) as Buffer;
}

/** Literals and matches whose lengths and distances are mostly near the codecs' thresholds. */
function contents(longest: number): fc.Arbitrary<Buffer> {
  const length = fc.oneof(fc.nat(70), fc.integer({ min: 250, max: 280 }), fc.nat(longest));
  return fc.array(fc.tuple(length, length, length, fc.nat()), { maxLength: 12 }).map((pieces) => {
    let bytes = Buffer.alloc(1);
    for (const [literals, distance, matched, seed] of pieces) {
      bytes = Buffer.concat([bytes, noise(literals, seed)]);
      bytes = Buffer.concat([bytes, Buffer.alloc(matched, bytes.subarray(-1 - distance))]);
    }
    return bytes.subarray(1);
  });
}

describe.each(codecs)("$name", ({ write, read, theirWrite, theirRead }) => {
  describe.each(Object.entries(engines))("as %s", (_name, engine) => {
    const workspaces = new Workspaces(engine);
    const compress = (bytes: Uint8Array) => Buffer.from(atOnce(copyOut(write(workspaces, bytes))));
    const decompress = (packed: Uint8Array, maxBytes: number) =>
      atOnce(copyOut(read(workspaces, packed, maxBytes)));

    it("writes what another implementation reads, and reads what that one writes", async () => {
      await fc.assert(
        fc.property(contents(70_000), (bytes) => {
          expect(bytes.equals(theirRead(compress(bytes)))).toBe(true);
          expect(bytes.equals(decompress(theirWrite(bytes), bytes.length))).toBe(true);
        }),
        { numRuns: 60 },
      );
    });

    it("repeats every short distance at every short length", () => {
      for (let distance = 1; distance <= 34; distance++) {
        for (const first of [0, 250]) {
          for (let length = first; length < first + 40; length++) {
            const repeated = Buffer.alloc(distance + length, noise(distance, length));
            const bytes = Buffer.concat([repeated, noise(12, -1)]);
            const isRestored = bytes.equals(decompress(compress(bytes), bytes.length));
            expect(isRestored, `distance ${distance}, length ${length}`).toBe(true);
          }
        }
      }
    });

    it("handles more than a kept workspace holds", () => {
      const bytes = Buffer.alloc(17 * MIB, noise(1_001, 1));
      expect(bytes.equals(decompress(compress(bytes), bytes.length))).toBe(true);
    });
  });

  it("has one outcome for damaged input, whatever the engine and the earlier jobs", async () => {
    const all = Object.values(engines).flatMap((engine) =>
      [0, 0xff].map((byte) => ({ byte, workspaces: usedWorkspaces(engine, byte) })),
    );
    const outcomeOf = ({ byte, workspaces }: (typeof all)[number], packed: Uint8Array): string => {
      const stale = atOnce(read(workspaces, theirWrite(Buffer.alloc(8_000, byte)), 8_000));
      new Uint8Array(stale.bytes.buffer).fill(byte, 0, 64 * 1024);
      stale.release();
      try {
        return Buffer.from(atOnce(copyOut(read(workspaces, packed, 8_000)))).toString("hex");
      } catch (error) {
        expect(error).toBeInstanceOf(ComputeError);
        return String(error);
      }
    };
    const edits = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constant(255))), {
      maxLength: 3,
    });
    await fc.assert(
      fc.property(contents(20), edits, (bytes, changes) => {
        const packed = theirWrite(bytes);
        for (const [at, byte] of changes) {
          packed[at % packed.length] = byte;
        }
        expect(new Set(all.map((each) => outcomeOf(each, packed))).size).toBe(1);
      }),
      { numRuns: 2_000 },
    );
  });
});

describe.each(Object.entries(engines))("the folding CRC-32C as %s", (_name, engine) => {
  it("agrees with the tables at every length, alignment and seed", async () => {
    const folding = foldingCrc32c(engine(FOLD_MEMORY_BYTES));
    const source = noise(110_000, 1);
    const nearEdge = fc
      .tuple(fc.constantFrom(2_048, 32_768, 34_816, 65_536), fc.integer({ min: -20, max: 20 }))
      .map(([edge, offset]) => edge + offset);
    const lengths = fc.oneof(nearEdge, fc.nat(100_000));
    await fc.assert(
      fc.property(fc.nat(9_000), lengths, fc.nat(0xffff_ffff), (from, length, seed) => {
        const bytes = source.subarray(from, from + length);
        expect(folding(bytes, seed)).toBe(crc32c(bytes, seed));
      }),
      { numRuns: 500 },
    );
  });
});

describe("workspaces", () => {
  const packed = lz4.compressFrameSync(Buffer.from("mill"));

  it("are reused after a release or a failure, and by one job at a time", () => {
    const engine = vi.fn(javaScriptEngine);
    const workspaces = new Workspaces(engine);
    expect(() => atOnce(readLz4(workspaces, packed, 1))).toThrow(ComputeError);
    const first = atOnce(readLz4(workspaces, packed, 4));
    first.release();
    first.release();
    const second = atOnce(readLz4(workspaces, packed, 4));
    expect(engine).toHaveBeenCalledTimes(1);
    const third = atOnce(readLz4(workspaces, packed, 4));
    expect(third.bytes.buffer === second.bytes.buffer).toBe(false);
  });

  it("refuse a job beyond their addresses", () => {
    const room = { inputBytes: 0, outputBytes: 2 ** 31 };
    const steps = new Workspaces(javaScriptEngine).run(room, () => expect.fail("the job ran"));
    expect(() => atOnce(steps)).toThrow(expect.objectContaining({ code: "TOO_LARGE" }));
  });
});

describe("codecs and CRC", () => {
  afterEach(() => {
    vi.unstubAllGlobals();
  });

  function deny(): never {
    throw new RangeError("could not allocate memory");
  }

  it.each([
    ["has no WebAssembly", undefined],
    ["denies its memory", { Module: WebAssembly.Module, Memory: deny }],
  ])("work on a platform that %s", async (_name, replacement) => {
    vi.resetModules();
    const { compressLz4, decompressLz4 } = await import("./index.js");
    const { webAssemblyCrc32c } = await import("../node/webassembly-crc32c.js");
    vi.stubGlobal("WebAssembly", replacement);
    const bytes = Buffer.alloc(5_000, "mill");
    expect(webAssemblyCrc32c(bytes)).toBe(crc32c(bytes));
    expect(bytes.equals(atOnce(decompressLz4(compressLz4(bytes), 5_000)))).toBe(true);
  });
});
