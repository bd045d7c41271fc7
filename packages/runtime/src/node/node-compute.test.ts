// Node's codecs beyond the compute contract, and zstd on a Node whose zlib has none (before 22.15),
// whichever Node runs this.

import { gzipSync } from "node:zlib";
import { describe, expect, it, vi } from "vitest";
import { ZstdLibrary } from "../codecs/zstd/zstd-library.js";
import { computeContract } from "../contract/index.js";
import { createTextEncoder } from "../platform.js";
import { nodeCompute, portableZstdCompute } from "./node-compute.js";

// Each step of a codec takes a millisecond, however fast the machine is.
vi.mock("./real-time.js", async (original) => {
  let nowMs = 0;
  return { ...(await original<object>()), monotonicMs: () => nowMs++ };
});

const MIB = 1024 * 1024;

/** A zstd frame that does not declare its size, of blocks with one literal each. */
function frameOfBlocks(count: number): Uint8Array {
  const blockOf = (index: number) => [0x1c | Number(index === count - 1), 0, 0, 0x08, 0x61, 0];
  const blocks = Array.from({ length: count }, (_, index) => blockOf(index));
  return Uint8Array.from([0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x58, ...blocks.flat()]);
}

describe("gzip", () => {
  it.each([10, 60_000, MIB])(
    "reads %i bytes that the last member does not declare",
    async (size) => {
      const packed = Buffer.concat([gzipSync(Buffer.alloc(size, "a")), gzipSync("b")]);
      const output = await nodeCompute.decompress("gzip", packed, size + 1);
      expect(Buffer.from(output).toString()).toBe(`${"a".repeat(size)}b`);
      await expect(nodeCompute.decompress("gzip", packed, size)).rejects.toMatchObject({
        code: "TOO_LARGE",
      });
    },
  );
});

describe("Node without zstd in zlib", () => {
  computeContract({ describe, it, expect }, { create: () => portableZstdCompute });

  it("writes what the present Node reads, and reads what it writes", async () => {
    const bytes = createTextEncoder().encode("The mill grinds slowly. ".repeat(9_000));
    for (const [from, to] of [
      [nodeCompute, portableZstdCompute],
      [portableZstdCompute, nodeCompute],
    ] as const) {
      const packed = await from.compress("zstd", bytes, 5);
      expect(await to.decompress("zstd", packed, bytes.length)).toEqual(bytes);
    }
  });

  it("agrees with the present Node on several frames and on a truncated one", async () => {
    const frameOf = (text: string) =>
      nodeCompute.compress("zstd", createTextEncoder().encode(text));
    const both = new Uint8Array([...(await frameOf("first ")), ...(await frameOf("second"))]);
    const truncated = (await frameOf("first ")).subarray(0, -2);
    for (const compute of [nodeCompute, portableZstdCompute]) {
      expect(Buffer.from(await compute.decompress("zstd", both, 99)).toString()).toBe(
        "first second",
      );
      await expect(compute.decompress("zstd", truncated, 99)).rejects.toMatchObject({
        code: "MALFORMED",
      });
    }
  });

  it.each(["snappy", "lz4", "zstd"] as const)(
    "lets other work go on while %s expands",
    async (codec) => {
      const packed = await portableZstdCompute.compress(codec, new Uint8Array(48 * 1024 * 1024));
      let turns = 0;
      let isDone = false;
      const count = (): void => {
        turns++;
        if (!isDone) {
          setImmediate(count);
        }
      };
      setImmediate(count);
      await portableZstdCompute.decompress(codec, packed, 48 * 1024 * 1024);
      isDone = true;
      expect(turns).toBeGreaterThan(3);
    },
  );

  it("gives the library only frames of few blocks, and a capacity within the bound", async () => {
    // Compressing loads the library.
    await portableZstdCompute.compress("zstd", new Uint8Array(1));
    const byLibrary = vi.spyOn(ZstdLibrary.prototype, "decompress");
    const read = (count: number) =>
      portableZstdCompute.decompress("zstd", frameOfBlocks(count), 500);
    expect(await read(100)).toEqual(new Uint8Array(100).fill(0x61));
    expect(byLibrary).not.toHaveBeenCalled();
    expect(await read(3)).toEqual(new Uint8Array(3).fill(0x61));
    expect(byLibrary.mock.calls.map(([, capacity]) => capacity)).toEqual([500]);
    expect(byLibrary).toHaveLastReturnedWith(new Uint8Array(3).fill(0x61));
    byLibrary.mockRestore();
  });

  it("keeps borrowed bytes while the library's memory grows", async () => {
    const bytes = Buffer.alloc(100_000, "mill");
    const packed = await portableZstdCompute.compress("zstd", bytes);
    const borrowed = await portableZstdCompute.decompressBorrowed?.("zstd", packed, MIB);
    await portableZstdCompute.compress("zstd", new Uint8Array(80 * MIB));
    expect(bytes.equals(borrowed?.bytes ?? new Uint8Array())).toBe(true);
  });

  it("compresses better at a higher level", async () => {
    const orders = Array.from(
      { length: 3_000 },
      (_, id) =>
        `{"order":${id},"customer":"customer-${(id * 7_919) % 211}","paid":${id % 3 === 0}}`,
    );
    const bytes = createTextEncoder().encode(orders.join("\n"));
    for (const codec of ["gzip", "zstd"] as const) {
      const fast = await portableZstdCompute.compress(codec, bytes, 1);
      const small = await portableZstdCompute.compress(codec, bytes, 9);
      expect(small.length).toBeLessThan(fast.length);
    }
  });
});
