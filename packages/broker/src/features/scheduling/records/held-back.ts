// Counts the acknowledged delayed records that an open transaction keeps out of the index.
// A transaction may stay open for minutes, so each count reads only what has arrived since the last.

import { type BatchHeader, batchHeaders, type Offset, type TopicId } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { isAcknowledged } from "../../../partitions/batch-cursor.js";
import { type Partition, UNCOMMITTED } from "../../../partitions/partition.js";
import { type DelayListener, replayBatches } from "../log/delay-log.js";

const READ_BYTES = 1024 * 1024;
const NO_TRANSACTION = -1;

/** The records of one transaction, or all records outside transactions. */
interface Tally {
  /** That of the first batch. */
  readonly header: BatchHeader;
  readonly counts: Map<TopicId, number>;
}

interface Scan {
  readonly leaderEpoch: number;
  readonly from: Offset;
  readonly tallies: Tally[];
  /** The tallies that later batches may add to, by producer id. */
  readonly growing: Map<number, Tally>;
  next: Offset;
  reading?: Promise<void> | undefined;
}

const scans = new WeakMap<Partition, Scan>();

/** @throws MillraceError if the log cannot be read */
export async function countHeldBack(
  partition: Partition,
  compute: Compute,
): Promise<ReadonlyMap<TopicId, number>> {
  const { highWatermark, lastStableOffset, leaderEpoch, logStartOffset } = partition;
  const from = Math.max(lastStableOffset, logStartOffset);
  const known = scans.get(partition);
  const scan: Scan =
    known?.from === from && known.leaderEpoch === leaderEpoch
      ? known
      : { leaderEpoch, from, next: from, tallies: [], growing: new Map() };
  scans.set(partition, scan);
  while (scan.next < highWatermark) {
    // A failed read may have counted a part, so its scan stays failed and is dropped.
    scan.reading ??= readOn(partition, scan, compute).then(() => {
      scan.reading = undefined;
    });
    await scan.reading.catch((error: unknown) => {
      scans.delete(partition);
      throw error;
    });
  }
  const sums = new Map<TopicId, number>();
  for (const { counts } of scan.tallies.filter(({ header }) => isAcknowledged(partition, header))) {
    for (const [topicId, count] of counts) {
      sums.set(topicId, (sums.get(topicId) ?? 0) + count);
    }
  }
  return sums;
}

async function readOn(partition: Partition, scan: Scan, compute: Compute): Promise<void> {
  const range = { offset: scan.next, maxBytes: READ_BYTES, minOneBatch: true };
  const { chunks, nextOffset, release } = await partition.read({
    ...range,
    isolation: UNCOMMITTED,
  });
  try {
    for (const chunk of chunks) {
      for (const { header, position } of batchHeaders(chunk)) {
        if (header.isControl) {
          scan.growing.delete(header.producerId);
        } else {
          const batch = chunk.subarray(position, position + header.sizeBytes);
          await replayBatches([batch], counterOf(scan, header), compute);
        }
      }
    }
  } finally {
    release?.();
  }
  scan.next = Math.max(nextOffset, scan.next + 1);
}

function counterOf({ growing, tallies }: Scan, header: BatchHeader): DelayListener {
  const writer = header.isTransactional ? header.producerId : NO_TRANSACTION;
  const tally = growing.get(writer) ?? { header, counts: new Map() };
  if (!growing.has(writer)) {
    growing.set(writer, tally);
    tallies.push(tally);
  }
  return {
    scheduled({ topicId }, { label }) {
      // A rescheduled record is in the index already.
      if (label === undefined || (label.kind === "record" && label.origin === null)) {
        tally.counts.set(topicId, (tally.counts.get(topicId) ?? 0) + 1);
      }
    },
  };
}
