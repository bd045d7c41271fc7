// The partitions of a backup end at different moments. This appends the records that make the
// internal topics of a restored directory agree with its other logs and its new producer ids.

import { CONSUMER_OFFSETS_TOPIC, readAll } from "@millrace/controller";
import {
  batchHeaders,
  checkedItem,
  decodeCbor,
  decodeRecords,
  encodeRecordValue,
  MillraceError,
  type Offset,
  openRecordValue,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
} from "@millrace/protocol";
import {
  ENVELOPE_KEY_BYTES,
  offsetRecord,
  offsetRecordKey,
  SCHEDULED_TOPIC,
} from "@millrace/protocol/internal";
import type { ServerRuntime } from "@millrace/runtime";
import type { AppendOutcome, Log } from "@millrace/storage";

export interface RestoredLog {
  readonly log: Log;
  readonly leaderEpoch: number;
  readonly isInternal: boolean;
  /** The end of the records from the backup. */
  readonly endOffset: Offset;
  /** The log is older than the groups' offsets. */
  readonly isShort: boolean;
}

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The key types in `__consumer_offsets`, as in docs/formats.md. */
const OFFSET = 1;
const PENDING_OFFSETS = 9;
const TRANSACTION = 100;

/** @throws MillraceError the log's refusal */
export async function flushed(log: Log, outcome: AppendOutcome): Promise<void> {
  if (!outcome.ok) {
    const message = `cannot restore ${log.topic}-${log.partition}: ${outcome.message}`;
    throw new MillraceError(outcome.error, message);
  }
  await log.whenFlushed(outcome.lastOffset);
}

/** Returns the newest value of each wanted key. The batches of internal topics are uncompressed. */
async function liveEntries(log: Log, isWanted: (key: Uint8Array) => boolean): Promise<Entry[]> {
  const entries = new Map<string, Entry>();
  for await (const bytes of readAll(log, 0)) {
    for (const { header, position } of batchHeaders(bytes)) {
      const from = position + RECORD_BATCH_HEADER_BYTES;
      const payload = bytes.subarray(from, position + header.sizeBytes);
      for (const { key, value } of header.isControl ? [] : decodeRecords(header, payload)) {
        if (key === null || !isWanted(key)) {
          continue;
        }
        if (value === null) {
          entries.delete(key.join());
        } else {
          entries.set(key.join(), { key: new Uint8Array(key), value: new Uint8Array(value) });
        }
      }
    }
  }
  return [...entries.values()];
}

const typeOf = (key: Uint8Array): unknown => (decodeCbor(key) as readonly unknown[])[0];

/** Returns an offset record's new value: null deletes it, and undefined keeps it. */
function repairedOffset({ key, value }: Entry, logs: ReadonlyMap<string, RestoredLog>) {
  const { partition, topicId } = checkedItem(key).as(offsetRecordKey, "key");
  const target = logs.get(`${topicId}-${partition}`);
  if (target === undefined) {
    return null;
  }
  const { body, type, version } = openRecordValue(value);
  const stored = body.as(offsetRecord, "offset");
  // The progress names finished offsets, which new records would get.
  if (stored.offset <= target.endOffset && !(target.isShort && stored.progress !== null)) {
    return undefined;
  }
  const lowered = stored.offset > target.endOffset && { offset: target.endOffset, leaderEpoch: -1 };
  const repaired = { ...stored, ...lowered, progress: null };
  return encodeRecordValue({ type, version, body: offsetRecord }, repaired);
}

/** Returns the number of lowered offsets. */
export async function repairState(
  restored: readonly RestoredLog[],
  { clock, compute }: Pick<ServerRuntime, "clock" | "compute">,
): Promise<number> {
  const logs = new Map(restored.map((it) => [`${it.log.topicId}-${it.log.partition}`, it]));
  let loweredOffsets = 0;
  for (const { leaderEpoch, log } of restored.filter(({ isInternal }) => isInternal)) {
    const changes: { readonly key: Uint8Array; readonly value: Uint8Array | null }[] = [];
    if (log.topic === CONSUMER_OFFSETS_TOPIC) {
      const types: readonly unknown[] = [OFFSET, PENDING_OFFSETS, TRANSACTION];
      for (const entry of await liveEntries(log, (key) => types.includes(typeOf(key)))) {
        const value = typeOf(entry.key) === OFFSET ? repairedOffset(entry, logs) : null;
        changes.push(...(value === undefined ? [] : [{ key: entry.key, value }]));
        loweredOffsets += value ? 1 : 0;
      }
    } else if (log.topic === SCHEDULED_TOPIC) {
      // A target may know later sequence numbers, and would take new deliveries for repetitions.
      const deliveries = await liveEntries(log, (key) => key.length !== ENVELOPE_KEY_BYTES);
      changes.push(...deliveries.map(({ key }) => ({ key, value: null })));
    }
    const outcomes = changes.map((change) => {
      const builder = new RecordBatchBuilder({ initialBytes: 256 });
      builder.append({ ...change, timestamp: clock.nowMs() });
      return flushed(log, log.append(builder.build({ compute }), { leaderEpoch }));
    });
    await Promise.all(outcomes);
  }
  return loweredOffsets;
}
