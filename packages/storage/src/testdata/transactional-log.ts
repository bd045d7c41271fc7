// Fixtures for the tests of transactions: batches and markers of a few producers, and a simple
// model of the committed records.

import { batchHeaders, decodeRecords, RecordBatchBuilder, transactionMarker } from "@millrace/protocol";
import { crc32c } from "@millrace/runtime";
import type { Log } from "../index.js";

const compute = { crc32c };

interface Write {
  readonly kind: "record";
  readonly key: string;
  readonly value: string;
}
interface End {
  readonly kind: "commit" | "rollBack";
}
/** Each takes one offset. `producerId` -1: no transaction. */
export type Entry = (Write | End) & { readonly producerId: number; readonly epoch: number };

const decided = (entries: readonly Entry[], offset: number): Entry | undefined =>
  entries.find(
    ({ kind, producerId }, at) =>
      at > offset && kind !== "record" && producerId === entries[offset]?.producerId,
  );

/** Behind it, no record is seen before a transaction has ended. */
export function stableOffsetOf(entries: readonly Entry[]): number {
  const first = entries.findIndex(
    ({ kind, producerId }, offset) =>
      kind === "record" && producerId >= 0 && decided(entries, offset) === undefined,
  );
  return first < 0 ? entries.length : first;
}

/** By offset. */
export function committedIn(entries: readonly Entry[], startOffset = 0): Map<number, Write> {
  const seen = new Map<number, Write>();
  for (const [offset, entry] of entries.slice(0, stableOffsetOf(entries)).entries()) {
    const isSeen = entry.producerId < 0 || decided(entries, offset)?.kind === "commit";
    if (offset >= startOffset && entry.kind === "record" && isSeen) {
      seen.set(offset, entry);
    }
  }
  return seen;
}

/** As older clients of Kafka do. */
const KEEPS_ITS_EPOCH = 2;

/** Returns a producer's next entry: `value`, or the end of its transaction. */
export function nextEntry(
  entries: readonly Entry[],
  producerId: number,
  what: Write | End,
): Entry | undefined {
  const last = entries.findLast((entry) => entry.producerId === producerId);
  const epoch = producerId < 0 ? -1 : (last?.epoch ?? 0);
  if (what.kind === "record") {
    return { ...what, producerId, epoch };
  }
  return last?.kind === "record" && producerId >= 0
    ? { ...what, producerId, epoch: producerId === KEEPS_ITS_EPOCH ? epoch : epoch + 1 }
    : undefined;
}

/** As its producer, or the coordinator, writes it behind `entries`. */
export function batchFor(entries: readonly Entry[], entry: Entry): Uint8Array {
  const { epoch: producerEpoch, producerId } = entry;
  const timestampMs = 1_000;
  if (entry.kind !== "record") {
    const isCommit = entry.kind === "commit";
    const marker = { producerId, producerEpoch, isCommit, timestampMs, coordinatorEpoch: 0 };
    return transactionMarker(marker, compute);
  }
  const baseSequence =
    producerId < 0
      ? -1
      : entries.filter(
          (each) =>
            each.kind === "record" && each.producerId === producerId && each.epoch === producerEpoch,
        ).length;
  const builder = new RecordBatchBuilder();
  builder.append({ key: entry.key, value: entry.value, timestamp: timestampMs });
  const isTransactional = producerId >= 0;
  return builder.build({ producerId, producerEpoch, baseSequence, isTransactional, compute });
}

/**
 * Key and value by offset, as a reader sees them who asks for no more than `maxBytes` at a time.
 */
export async function readCommitted(log: Log, maxBytes = 200): Promise<Map<number, Write>> {
  const decoder = new TextDecoder();
  const text = (bytes: Uint8Array | null): string => decoder.decode(bytes ?? new Uint8Array());
  const endOffset = Math.min(log.flushedOffset, log.producers.transactions.firstOpenOffset);
  const seen = new Map<number, Write>();
  for (let next = log.logStartOffset; next < endOffset; ) {
    const slice = await log.read({
      offset: next,
      maxBytes,
      endOffset,
      minOneBatch: true,
      view: "committed",
    });
    if (slice.sizeBytes === 0) {
      throw new Error(`nothing is read at ${next}, below ${endOffset}`);
    }
    for (const chunk of slice.chunks) {
      for (const { position, header } of batchHeaders(chunk)) {
        if (header.baseOffset > next) {
          throw new Error(`nothing stands for the offsets ${next} to ${header.baseOffset}`);
        }
        next = header.lastOffset + 1;
        const payload = chunk.subarray(position + 61, position + header.sizeBytes);
        for (const { key, offset, value } of decodeRecords(header, payload)) {
          if (offset >= log.logStartOffset) {
            seen.set(offset, { kind: "record", key: text(key), value: text(value) });
          }
        }
      }
    }
    if (next !== slice.nextOffset) {
      throw new Error(`the answer ends at ${next}, and says ${slice.nextOffset}`);
    }
  }
  return seen;
}
