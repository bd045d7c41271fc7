// Reads a partition of the delay log as it was at a cut, for a mirror.

import {
  type BatchHeader,
  batchHeaders,
  copyOriginOf,
  type DecodedRecord,
  decodeEnvelope,
  dueTimeOf,
  ENVELOPE_KEY_BYTES,
  type Infer,
  MillraceError,
  type Offset,
  type ResponseOf,
  readBatch,
  type scheduleEnd,
  tokenOf,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { Budget, joined } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import type { Partition } from "../../../partitions/partition.js";
import { finishedOffsetOf, isTombstoneOfDropped } from "../log/delay-log.js";
import { openEnvelope } from "../waiting/entry.js";

export type DelayLogEnd = Infer<typeof scheduleEnd>;
export type DelayChanges = ResponseOf<"readMirrorSchedule">;
export type WaitingCopy = DelayChanges["records"][number];

const READ_BYTES = new Budget("delay.mirror.bytes", 1024 * 1024);

/**
 * Passes some envelopes and tombstones from `from` on to `visit`, without those of transactions
 * that were not committed at the cut. Returns where to go on.
 */
export async function visitAtCut(
  { log }: Partition,
  { compute, end, from }: { compute: Compute; end: DelayLogEnd; from: Offset },
  visit: (record: DecodedRecord) => void,
): Promise<Offset> {
  const offset = Math.max(from, log.logStartOffset);
  if (offset >= end.endOffset) {
    return end.endOffset;
  }
  const undecided = new Map(end.undecided.map((it) => [it.producerId, it.firstOffset]));
  const isWithdrawn = ({ baseOffset, isTransactional, producerId }: BatchHeader): boolean =>
    isTransactional &&
    (baseOffset >= (undecided.get(producerId) ?? end.endOffset) ||
      log.producers.transactions.aborted.has(producerId, baseOffset));
  const range = { offset, endOffset: end.endOffset, maxBytes: READ_BYTES.limit, minOneBatch: true };
  const { chunks, nextOffset, release } = await log.read(range);
  const limits = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  const batches = joined(chunks);
  let next = nextOffset;
  let bytes = 0;
  for (const { header, position } of batchHeaders(batches)) {
    // Compressed batches could make a page of any size.
    if (bytes >= READ_BYTES.limit) {
      next = header.baseOffset;
      break;
    }
    const isSkipped = header.isControl || isWithdrawn(header);
    for (const record of isSkipped ? [] : await readBatch(batches, position, limits)) {
      bytes += record.value?.length ?? 0;
      if (record.key?.length === ENVELOPE_KEY_BYTES) {
        visit(record);
      }
    }
  }
  release?.();
  if (next <= offset) {
    throw new MillraceError("OFFSET_NOT_AVAILABLE", `the delay log ends before offset ${offset}`);
  }
  return next;
}

/** Returns one page of changes. A record that is finished within the page is only named. */
export async function readChanges(
  schedule: Partition,
  range: Parameters<typeof visitAtCut>[1],
  isWanted: (topicId: string) => boolean,
): Promise<DelayChanges> {
  const records = new Map<string, WaitingCopy>();
  const finished: DelayChanges["finished"][number][] = [];
  const nextOffset = await visitAtCut(schedule, range, (record) => {
    const token = tokenOf(record.key as Uint8Array);
    const envelope = record.value && decodeEnvelope(record.value);
    if (envelope === null) {
      // The copy of a deleted topic stays, and keeps its delayed records.
      if (isTombstoneOfDropped(record)) {
        return;
      }
      const offset = finishedOffsetOf(record);
      if (records.get(token)?.offset === offset) {
        records.delete(token);
      }
      finished.push({ token, offset });
    } else if (isWanted(envelope.topicId)) {
      const { partition, topicId } = envelope;
      const { headers, key, value } = openEnvelope(record);
      const deliverAt = dueTimeOf(envelope, record.timestamp);
      records.set(token, {
        token,
        offset: record.offset,
        topicId,
        partition,
        deliverAt,
        key,
        value,
        headers,
        label: envelope.label ?? null,
        isOwn:
          envelope.label === undefined
            ? null
            : copyOriginOf(record.key as Uint8Array) === undefined,
      });
    }
  });
  return { nextOffset, records: [...records.values()], finished };
}
