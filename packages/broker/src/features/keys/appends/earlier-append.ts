// Finds the stored append that a new one repeats, inside a transaction or outside.

import {
  MillraceError,
  NO_VERSION,
  type Offset,
  parseVersion,
  valueChecksum,
} from "@millrace/protocol";
import { isCompacted } from "@millrace/storage";
import type { PlacedRecord } from "../log/key-records.js";
import type { KeySearch } from "../log/key-search.js";
import type { KeyTarget } from "../log/key-target.js";
import type { LeaderLog } from "../log/leader-log.js";
import type { CheckOptions, VersionMatch } from "./version-check.js";

/** A client repeats an append for two minutes, and its clock may differ. */
const REPEAT_WINDOW_MS = 300_000;

interface Attempt {
  readonly expect: string;
  readonly isRepeat: boolean;
  /** The timestamp of its last record. */
  readonly timestamp: number;
}

/**
 * Resolves to the last record of the committed append with this key and id. `changed`: it has waited
 * for such an append, and the check must begin again.
 */
export async function findCommitted(
  { log, waits }: KeyTarget,
  search: KeySearch,
  { appendId, key }: { readonly appendId: Uint8Array; readonly key: Uint8Array },
  checkOptions: CheckOptions,
): Promise<PlacedRecord | "changed" | undefined> {
  const { highWatermark } = log.partition;
  const found = await search.appended(key, appendId);
  if (found === undefined) {
    return undefined;
  }
  const { batch, record } = found;
  const isOpen = log.isOpen(batch.header);
  if (isOpen && batch.header.producerId === checkOptions.producerId) {
    return undefined;
  }
  if (isOpen || log.isAborted(batch)) {
    await waits.whenEnded(log, batch.header, checkOptions.transactionWaitMs(batch.header));
    return "changed";
  }
  if (record.offset >= highWatermark) {
    await log.whenSettled(record.offset);
    return "changed";
  }
  return record;
}

export const checksumOf = ({ bytes, valueLength, valueStart }: PlacedRecord): number =>
  valueChecksum(valueLength < 0 ? null : bytes.subarray(valueStart, valueStart + valueLength));

/** @throws MillraceError `APPEND_OUTCOME_UNKNOWN` if the search can have missed the append's id */
export async function demandNeverStored(
  log: LeaderLog,
  search: KeySearch,
  attempt: Attempt,
  match: VersionMatch,
): Promise<void> {
  if (await mayBeRemoved(log, search, attempt, match)) {
    const message = `an earlier attempt of this append may have been stored, because topic ${log.partition.topic} may have removed recent records. Read the key to see its state, and give the topic a longer min.compaction.lag.ms or retention`;
    throw new MillraceError("APPEND_OUTCOME_UNKNOWN", message);
  }
}

/** Whether the log lacks records at offsets where an earlier attempt could have been stored. */
async function mayBeRemoved(
  { partition, runtime }: LeaderLog,
  search: KeySearch,
  { expect, isRepeat, timestamp }: Attempt,
  match: VersionMatch,
): Promise<boolean> {
  const { log, names } = partition;
  const nowMs = runtime.clock.nowMs();
  const sinceMs = Math.min(nowMs, timestamp) - REPEAT_WINDOW_MS;
  // Compaction removes all records of a key only when its tombstone has expired.
  const isKeyEmpty = match === "match" && expect === NO_VERSION;
  const keptMs = Math.max(
    log.config.minCompactionLagMs,
    isKeyEmpty ? log.config.deleteRetentionMs : 0,
  );
  const isSpared = isCompacted(log.config) && keptMs > nowMs - sinceMs;
  const lacksFrom = async (offset: Offset): Promise<boolean> =>
    (isRepeat && offset < partition.logStartOffset) ||
    (!isSpared && (await search.mayHaveMissed(offset)));
  const earliest = (parseVersion(expect)?.offset ?? -1) + 1;
  return (
    search.hasMetGap ||
    ((await lacksFrom(earliest)) && (await lacksFrom(await names.earlierEnds.at(sinceMs))))
  );
}
