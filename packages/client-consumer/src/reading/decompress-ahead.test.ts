import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { RECORD_BATCH_HEADER_BYTES } from "@millrace/protocol";
import { type Compute, crc32c } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { inTime } from "../test-support/in-time.js";
import { type Partition, read } from "../test-support/scripted-cluster.js";

const GZIP = 1;
/** It is hard to compress, so that its batch is large. */
const noise = createHash("shake256", { outputLength: 20_000 }).digest("hex");

/** Appends a gzip batch whose one value begins with `name`. */
function append(log: Partition, name: string, pack = gzipSync, paddingBytes = 0): void {
  const stored = log.append([name + noise + " ".repeat(paddingBytes)]);
  const header = stored.bytes.subarray(0, RECORD_BATCH_HEADER_BYTES);
  const batch = Buffer.concat([header, pack(stored.bytes.subarray(header.length))]);
  batch.writeInt32BE(batch.length - 12, 8);
  batch.writeInt16BE(GZIP, 21);
  batch.writeUInt32BE(crc32c(batch.subarray(21)), 17);
  stored.bytes = new Uint8Array(batch);
}

/** Returns the bounds of all calls of `decompress`, as they come. */
function watch(compute: Compute): number[] {
  const bounds: number[] = [];
  const decompress = compute.decompress.bind(compute);
  compute.decompress = (codec, bytes, maxBytes) => {
    bounds.push(maxBytes);
    return decompress(codec, bytes, maxBytes);
  };
  return bounds;
}

const names = (values: readonly string[]): string => values.map((value) => value[0]).join("");

/** Reads the first batch, and lets the consumer fetch the others. */
function prefetched(fill: (log: Partition) => void, body: Parameters<typeof inTime>[1]) {
  return inTime({}, async (scene) => {
    scene.log.append(["first"]);
    fill(scene.log);
    for await (const _record of scene.consumer) {
      await scene.sleep(1_000);
      break;
    }
    await body(scene);
  });
}

function appendEach(log: Partition, letters: string): void {
  for (const name of letters) {
    append(log, name);
  }
}

describe("decompressing ahead", () => {
  it("stays two batches ahead, and decompresses each batch once", () =>
    prefetched(
      (log) => appendEach(log, "abcdef"),
      async ({ cluster, consumer }) => {
        const calls = watch(cluster.runtime.compute);
        expect(names(await read(consumer, 1))).toBe("a");
        expect(calls).toHaveLength(3);
        expect(names(await read(consumer, 5))).toBe("bcdef");
        expect(calls).toHaveLength(6);
      },
    ));

  it("follows a seek and a pause", () =>
    prefetched(
      (log) => appendEach(log, "abcdef"),
      async ({ consumer, sleep }) => {
        expect(names(await read(consumer, 2))).toBe("ab");
        consumer.pause();
        await sleep(1_000);
        consumer.resume();
        expect(names(await read(consumer, 1))).toBe("c");
        consumer.seek("t", 0, 1);
        expect(names(await read(consumer, 1))).toBe("a");
        consumer.seek("t", 0, 5);
        expect(names(await read(consumer, 2))).toBe("ef");
      },
    ));

  it("reports a corrupt batch only when its turn comes", () =>
    prefetched(
      (log) => {
        appendEach(log, "ab");
        append(log, "c", (records) => gzipSync(records).subarray(1));
      },
      async ({ consumer }) => {
        expect(names(await read(consumer, 2))).toBe("ab");
        await expect(read(consumer, 1)).rejects.toMatchObject({
          code: "CORRUPT_RECORD",
          details: { offset: 3 },
        });
      },
    ));

  it("leaves a batch that expands to many megabytes for its turn", () =>
    prefetched(
      (log) => {
        append(log, "a");
        append(log, "b", gzipSync, 5_000_000);
      },
      async ({ cluster, consumer }) => {
        const bounds = watch(cluster.runtime.compute);
        expect(names(await read(consumer, 2))).toBe("ab");
        expect(bounds.map((maxBytes) => maxBytes > 5_000_000)).toEqual([true, false, true]);
      },
    ));
});
