// zstd on a Node whose zlib has none (before 22.15), whichever Node runs this; and that both ways understand each
// other where Node has it.

import { describe, expect, it } from "vitest";
import { computeContract } from "../contract/index.js";
import { createTextEncoder } from "../platform.js";
import { nodeCompute, portableZstdCompute } from "./node-compute.js";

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
