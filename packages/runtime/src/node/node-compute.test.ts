// Node's codecs beyond the compute contract.

import { gzipSync } from "node:zlib";
import { describe, expect, it, vi } from "vitest";
import { createTextEncoder } from "../platform.js";
import { nodeCompute } from "./node-compute.js";

// Each step of a codec takes a millisecond, however fast the machine is.
vi.mock("./real-time.js", async (original) => {
  let nowMs = 0;
  return { ...(await original<object>()), monotonicMs: () => nowMs++ };
});

const MIB = 1024 * 1024;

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

describe("zstd", () => {
  it("reads several frames, and refuses a truncated one", async () => {
    const frameOf = (text: string) =>
      nodeCompute.compress("zstd", createTextEncoder().encode(text));
    const both = new Uint8Array([...(await frameOf("first ")), ...(await frameOf("second"))]);
    const truncated = (await frameOf("first ")).subarray(0, -2);
    const output = await nodeCompute.decompress("zstd", both, 99);
    expect(Buffer.from(output).toString()).toBe("first second");
    await expect(nodeCompute.decompress("zstd", truncated, 99)).rejects.toMatchObject({
      code: "MALFORMED",
    });
  });
});

describe("Node's codecs", () => {
  it.each(["snappy", "lz4", "zstd"] as const)(
    "let other work go on while %s expands",
    async (codec) => {
      const packed = await nodeCompute.compress(codec, new Uint8Array(48 * 1024 * 1024));
      let turns = 0;
      let isDone = false;
      const count = (): void => {
        turns++;
        if (!isDone) {
          setImmediate(count);
        }
      };
      setImmediate(count);
      await nodeCompute.decompress(codec, packed, 48 * 1024 * 1024);
      isDone = true;
      expect(turns).toBeGreaterThan(3);
    },
  );

  it("compress better at a higher level", async () => {
    const orders = Array.from(
      { length: 3_000 },
      (_, id) =>
        `{"order":${id},"customer":"customer-${(id * 7_919) % 211}","paid":${id % 3 === 0}}`,
    );
    const bytes = createTextEncoder().encode(orders.join("\n"));
    for (const codec of ["gzip", "zstd"] as const) {
      const fast = await nodeCompute.compress(codec, bytes, 1);
      const small = await nodeCompute.compress(codec, bytes, 9);
      expect(small.length).toBeLessThan(fast.length);
    }
  });
});
