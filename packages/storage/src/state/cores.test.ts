import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  deletedDirectoryName,
  isDeletedDirectory,
  parsePartitionDirectory,
  parseSegmentFileName,
  segmentFileName,
} from "../files/segment-name.js";
import {
  base64ToUuid,
  decodeEpochCheckpoint,
  decodeOffsetCheckpoint,
  decodePartitionMetadata,
  decodeProperties,
  encodeEpochCheckpoint,
  encodeOffsetCheckpoint,
  encodePartitionMetadata,
  encodeProperties,
  uuidToBase64,
} from "../files/text-checkpoints.js";
import { planRetention } from "../log/retention-plan.js";
import { LeaderEpochs } from "../segment/leader-epochs.js";
import { LogOffsets } from "./log-offsets.js";

const TOPIC_ID = "0b1f2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d";

describe("names", () => {
  it("go both ways", async () => {
    await fc.assert(
      fc.property(fc.maxSafeNat(), (offset) => {
        expect(parseSegmentFileName(segmentFileName(offset, ".log"))).toEqual({
          baseOffset: offset,
          suffix: ".log",
        });
      }),
    );
    expect(parsePartitionDirectory("my-topic-12")).toEqual({ topic: "my-topic", partition: 12 });
    expect(parsePartitionDirectory("topic-012")).toBeUndefined();
    expect(parsePartitionDirectory("..-1")).toBeUndefined();
  });

  it("of deleted partitions fit a file name and are never a partition's", () => {
    const name = { topic: "t".repeat(249), partition: 99_999 };
    const deleted = deletedDirectoryName(name, "0".repeat(32));
    expect(deleted.length).toBeLessThanOrEqual(255);
    expect(isDeletedDirectory(deleted)).toBe(true);
    expect(parsePartitionDirectory(deleted)).toBeUndefined();
  });
});

describe("text files", () => {
  it("are Kafka's, and damage is not read as content", () => {
    const text = encodeOffsetCheckpoint(new Map([["my-topic-3", 42]]));
    expect(text).toMatch(/^0\n1\nmy-topic 3 42[ \t]{32}\n$/);
    expect(decodeOffsetCheckpoint(text)?.get("my-topic-3")).toBe(42);
    for (let length = 0; length < text.length; length++) {
      expect(decodeOffsetCheckpoint(text.slice(0, length))).toBeUndefined();
    }
    expect(encodeEpochCheckpoint([{ epoch: 1, startOffset: 0 }])).toMatch(/^0\n1\n1 0[ \t]{32}\n$/);
    expect(encodeEpochCheckpoint([])).toBe("0\n0\n");
    expect(decodeEpochCheckpoint("0\n2\n1 0\n0 5\n")).toBeUndefined();
  });

  it("without a checksum, as Kafka writes them, are taken at their word", () => {
    expect(decodeOffsetCheckpoint("0\n1\nmy-topic 3 42\n")?.get("my-topic-3")).toBe(42);
    expect(decodeEpochCheckpoint("0\n1\n3 7\n")).toEqual([{ epoch: 3, startOffset: 7 }]);
    const metadata = "version: 0\ntopic_id: Cx8sPU5fSmuMfZ4PGis8TQ\n";
    expect(decodePartitionMetadata(metadata)).toBe("0b1f2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d");
    expect(decodeProperties("#2026\nnode.id=1\n")?.get("node.id")).toBe("1");
  });

  it.each([
    ["offset checkpoint", encodeOffsetCheckpoint(new Map([["t-3", 42]])), decodeOffsetCheckpoint],
    [
      "epoch checkpoint",
      encodeEpochCheckpoint([{ epoch: 5, startOffset: 9 }]),
      decodeEpochCheckpoint,
    ],
    ["partition.metadata", encodePartitionMetadata(TOPIC_ID), decodePartitionMetadata],
    ["meta.properties", encodeProperties(new Map([["node.id", "1"]])), decodeProperties],
  ])("never say anything else after one bit was flipped: %s", (_, text, decode) => {
    const content = decode(text);
    expect(content).toBeDefined();
    const bytes = new TextEncoder().encode(text);
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const flipped = bytes.slice();
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      const decoded = decode(new TextDecoder().decode(flipped));
      if (decoded instanceof Map) {
        // What became of the checksum's own name is a property that nobody knows.
        expect(decoded.get("node.id")).toBe("1");
      } else {
        expect([undefined, content]).toContainEqual(decoded);
      }
    }
  });

  it("write ids as Kafka does", () => {
    const uuid = "0b1f2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d";
    const expected = Buffer.from(uuid.replaceAll("-", ""), "hex").toString("base64url");
    expect(uuidToBase64(uuid)).toBe(expected);
    expect(base64ToUuid(expected)).toBe(uuid);
  });
});

describe("LeaderEpochs", () => {
  it("knows which epoch wrote an offset and where an epoch ends", () => {
    const epochs = new LeaderEpochs([
      { epoch: 1, startOffset: 0 },
      { epoch: 4, startOffset: 10 },
    ]);
    expect(epochs.epochAt(9)).toBe(1);
    expect(epochs.epochAt(10)).toBe(4);
    expect(epochs.endOffsetFor(2, 30)).toEqual({ epoch: 1, endOffset: 10 });
    expect(epochs.endOffsetFor(4, 30)).toEqual({ epoch: 4, endOffset: 30 });
    expect(epochs.endOffsetFor(5, 30)).toEqual({ epoch: -1, endOffset: -1 });
    expect(epochs.endOffsetFor(0, 30)).toEqual({ epoch: 0, endOffset: 0 });
  });

  it("is cut with the log at either end", () => {
    const epochs = new LeaderEpochs([
      { epoch: 1, startOffset: 0 },
      { epoch: 2, startOffset: 10 },
      { epoch: 3, startOffset: 20 },
    ]);
    expect(epochs.truncateFromEnd(20)).toBe(true);
    expect(epochs.latestEpoch).toBe(2);
    expect(epochs.truncateFromStart(15)).toBe(true);
    expect(epochs.entries).toEqual([{ epoch: 2, startOffset: 15 }]);
    expect(epochs.assign(2, 30)).toBe(false);
  });
});

describe("LogOffsets", () => {
  it("refuses every step that would break their order", () => {
    const offsets = new LogOffsets(0, 5);
    offsets.appended(9);
    expect(() => offsets.wrote(10)).toThrow("written <= end");
    const again = new LogOffsets(0, 5);
    again.appended(9);
    expect(() => again.syncedTo(7)).toThrow("written <= end");
    expect(() => again.appended(3)).toThrow("moves the log end forward");
  });
});

describe("planRetention", () => {
  const segment = (endOffset: number, newestMs: number) => ({
    sizeBytes: 100,
    newestMs,
    endOffset,
  });
  const segments = [segment(10, 1000), segment(20, 500), segment(30, 3000)];
  const rules = {
    retentionMs: -1,
    retentionBytes: -1,
    logStartOffset: 0,
    highWatermark: 30,
    nowMs: 5000,
  };

  it("removes by age from the oldest on and stops at the first that is young", () => {
    expect(planRetention(segments, rules)).toBe(0);
    expect(planRetention(segments, { ...rules, retentionMs: 3999 })).toBe(2);
    expect(planRetention(segments, { ...rules, retentionMs: 4100 })).toBe(0);
    expect(planRetention(segments, { ...rules, retentionMs: 10 })).toBe(3);
  });

  it("keeps retention.bytes at least, and all beyond the high watermark", () => {
    expect(planRetention(segments, { ...rules, retentionBytes: 150 })).toBe(1);
    expect(planRetention(segments, { ...rules, retentionBytes: 0, highWatermark: 20 })).toBe(2);
  });
});
