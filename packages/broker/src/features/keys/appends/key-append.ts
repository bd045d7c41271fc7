// Decides one conditional append: it is stored, it repeats a stored one, or it conflicts.
//
// Invariants:
//   1. No record of the key is appended between the check of its version and its own records.
//   2. No two appends have the same key and id. The last record of an append has its id, so any leader
//      recognizes a repeat, and gives it the first answer.
//   3. A conflict comes from a confirmed leader, and only after the search for the id.

import { MillraceError, type Offset, type RecordInput } from "@millrace/protocol";
import {
  ANY_VERSION,
  appendName,
  NO_VERSION,
  nameKinds,
  parseVersion,
  versionOfRecord,
} from "@millrace/protocol/internal";
import { isCompacted } from "@millrace/storage";
import { KeySet } from "../log/key-records.js";
import { KeySearch } from "../log/key-search.js";
import { confirmLeader, type KeyTarget, type TargetServices } from "../log/key-target.js";
import type { LedLog } from "../log/led-log.js";
import type { AppendWriter, StoredAppend } from "./append-writer.js";
import { type Asker, checkVersion, conflictError, type Verdict } from "./version-check.js";

/** A client repeats an append for two minutes, and its clock may differ. */
const REPEAT_WINDOW_MS = 300_000;

export interface SentAppend {
  readonly key: Uint8Array;
  readonly expect: string;
  readonly appendId: Uint8Array;
  readonly isNamed: boolean;
  readonly isRepeat: boolean;
  /** With their key, and the last one with the id. */
  readonly records: readonly RecordInput[];
}

export interface AppendMeans {
  readonly broker: TargetServices;
  readonly writer: AppendWriter;
  readonly asker: Asker;
}

export interface AppendResult extends StoredAppend {
  readonly isDuplicate: boolean;
}

/** @throws MillraceError `VERSION_CONFLICT`, `KEY_PENDING`, `APPEND_OUTCOME_UNKNOWN`, and a producer's errors */
export async function appendToKey(
  means: AppendMeans,
  target: KeyTarget,
  append: SentAppend,
): Promise<AppendResult> {
  const { appendId, expect, isNamed, key, records } = append;
  const { names } = target.log.partition;
  const keyHash = names.hashOf(key, nameKinds.key);
  const isAny = expect === ANY_VERSION;
  const observedHash = isAny ? names.hashOf(appendName(key, appendId), nameKinds.append) : keyHash;
  for (;;) {
    target.log.assertCurrent();
    const observation = names.heads.observe(observedHash);
    try {
      const checked = checkVersion(target, { key, hash: keyHash, expect }, means.asker);
      const verdict = checked instanceof Promise ? await checked : checked;
      const isNew = verdict === "match" && !isAny && !isNamed && !mayMatchAgain(append);
      const next = isNew ? "store" : await decide(means, target, append, verdict);
      if (typeof next === "object") {
        return next;
      }
      const stored =
        next === "store" && (await means.writer.store({ target, records, keyHash, observation }));
      if (stored) {
        // The one change is its own batch. Compaction removes a tombstone, and so changes the version.
        if (!isAny && observation.changes === 1 && records.at(-1)?.value !== null) {
          names.heads.cache(keyHash, stored.version);
        }
        return { version: stored.version, warning: stored.warning, isDuplicate: false };
      }
    } finally {
      names.heads.end(observation);
    }
  }
}

/** A stored attempt changes the version, but a key that has lost all its records has "none" again. */
const mayMatchAgain = ({ expect, isRepeat }: SentAppend): boolean =>
  isRepeat && (expect === ANY_VERSION || expect === NO_VERSION);

async function decide(
  { asker, broker }: AppendMeans,
  target: KeyTarget,
  append: SentAppend,
  verdict: Verdict,
): Promise<AppendResult | "store" | "check again"> {
  const { log, origin } = target;
  const { appendId, isNamed, isRepeat, key } = append;
  if (verdict === "changed") {
    return "check again";
  }
  const { highWatermark, topic } = log.partition;
  const search = new KeySearch(log, new KeySet([key]), asker.patienceMs);
  const first = await search.appended(key, appendId);
  if (first !== undefined && first.offset < highWatermark) {
    return { version: versionOfRecord(first, origin), warning: null, isDuplicate: true };
  }
  if (first !== undefined) {
    await log.whenSettled(first.offset);
    return "check again";
  }
  if (verdict === "mismatch") {
    await confirmLeader(broker, log);
  }
  const isInDoubt = verdict === "mismatch" ? isRepeat || isNamed : mayMatchAgain(append);
  if (isInDoubt && (await mayBeRemoved(log, search, append, verdict))) {
    const message = `an earlier attempt of this append may have been stored, because topic ${topic} may have removed recent records. Read the key to see its state, and give the topic a longer min.compaction.lag.ms or retention`;
    throw new MillraceError("APPEND_OUTCOME_UNKNOWN", message);
  }
  if (verdict === "mismatch") {
    throw conflictError(target, append);
  }
  return "store";
}

/** Whether the log lacks records at offsets where an earlier attempt could have been stored. */
async function mayBeRemoved(
  { partition, runtime }: LedLog,
  search: KeySearch,
  { expect, isRepeat, records }: SentAppend,
  verdict: Verdict,
): Promise<boolean> {
  const { log, names } = partition;
  const nowMs = runtime.clock.nowMs();
  const sinceMs = Math.min(nowMs, records.at(-1)?.timestamp ?? 0) - REPEAT_WINDOW_MS;
  // Compaction removes all records of a key only when its tombstone has expired.
  const isKeyEmpty = verdict === "match" && expect === NO_VERSION;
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
