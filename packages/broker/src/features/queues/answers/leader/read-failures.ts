// Tells which jobs the open letters of a led partition stand for. Only a read shows markers, the letters
// of other groups, and two letters of one failure. Its result is kept, so an open letter is read once.

import { textBytes } from "@millrace/client-core";
import {
  type DecodedRecord,
  deadLetterHeaders,
  type LetterSpan,
  murmur2,
  type Offset,
} from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../../../partitions/partition.js";
import type { Fingerprints } from "../../../../partitions/partition-reads.js";
import { headerText } from "../../../../util/header-text.js";
import type { QueueBroker } from "../../services.js";
import { caughtUp } from "../../storage/refusals.js";

/** A partition reads and remembers this many of its open offsets. */
const OFFSETS_MAX = 10_000;
const READ_BYTES = 128 * 1024;
/** The time for which one request reads. The next one continues from there. */
const READ_TIME_LIMIT_MS = 200;
/** A fingerprint ends with the low bits of the job's offset, so that nearby jobs never collide. */
const OFFSET_RANGE = 2 ** 20;

/** Returns the partition's cache, after dropping all but these offsets from it. */
function cacheOf(partition: Partition, offsets: ReadonlySet<Offset>): Fingerprints {
  const version = partition.contentVersion;
  const cache = partition.reads.openLetters;
  const known: Fingerprints = cache?.version === version ? cache.known : new Map();
  partition.reads.openLetters = { version, known };
  for (const offset of known.keys()) {
    if (!offsets.has(offset)) {
      known.delete(offset);
    }
  }
  return known;
}

/** Returns the number of open offsets, and the first of them that can be read from this disk. */
function openOffsets(
  partition: Partition,
  finished: readonly LetterSpan[],
): { count: number; readable: Set<Offset> } {
  const { highWatermark: end, wholeLog } = partition;
  const readable = new Set<Offset>();
  let count = 0;
  let start = partition.logStartOffset;
  for (const { from, to } of [...finished, { from: end, to: end }]) {
    count += Math.max(0, Math.min(from, end) - start);
    const readableEnd = Math.min(from, partition.readableEnd(COMMITTED));
    let offset = Math.max(start, wholeLog.localStartOffset);
    while (offset < readableEnd && readable.size < OFFSETS_MAX) {
      readable.add(offset++);
    }
    start = Math.max(start, to);
  }
  return { count, readable };
}

function fingerprintOf(record: DecodedRecord | undefined, queue: string): number | null {
  const field = (name: keyof typeof deadLetterHeaders): string =>
    headerText(record?.headers ?? [], deadLetterHeaders[name]) ?? "";
  if (field("topic") !== queue || field("group") !== queue) {
    return null;
  }
  const offset = field("offset");
  const hash = murmur2(textBytes(`${field("partition")} ${offset} ${field("recordTimestamp")}`));
  return (hash >>> 0) * OFFSET_RANGE + (Number(offset) & (OFFSET_RANGE - 1));
}

export const readFailures: NativeOperation<"readFailures", QueueBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle({ figureReads, partitions, runtime: { clock, compute } }, request) {
    const partition = caughtUp(partitions.led(request.topicId, request.partition));
    const { count, readable } = openOffsets(partition, request.finished);
    const known = cacheOf(partition, readable);
    const missing = [...readable].filter((offset) => !known.has(offset));
    const readMissing = async (): Promise<void> => {
      const cursor = new BatchCursor(partition, compute, READ_BYTES);
      const deadlineMs = clock.monotonicMs() + READ_TIME_LIMIT_MS;
      for (const offset of missing) {
        const batch = await cursor.get(offset, COMMITTED);
        known.set(offset, fingerprintOf(batch.record(offset), request.queue));
        if (clock.monotonicMs() >= deadlineMs) {
          return;
        }
      }
    };
    if (missing.length > 0) {
      const key = `${partition.topicId}/${partition.partition}/letters to ${missing.at(-1)}`;
      // The offsets of a failed read are reported as unread.
      await figureReads.counts.get(key, readMissing).catch(() => undefined);
    }
    const read = [...readable].filter((offset) => known.has(offset));
    const fingerprints = read.flatMap((offset) => known.get(offset) ?? []);
    return { body: { fingerprints, unreadCount: count - read.length } };
  },
};
