// Decides one conditional append: it is stored, it repeats a stored one, or it conflicts.
//
// Invariants:
//   1. No record of the key is appended between the check of its version and its own records.
//   2. No two appends have the same key and id. The last record of an append has its id, so any leader
//      recognizes a repeat, and gives it the first answer.
//   3. A conflict comes from a confirmed leader, and only after the search for the id.
//   4. Only an append whose version has matched is stored. `appendToKey` asserts it.
//   5. A batch has at most one append of each key, because a second was checked without the first.
//      `AppendWriter` asserts it.

import type { RecordInput } from "@millrace/protocol";
import {
  ANY_VERSION,
  appendName,
  differingAppendWarning,
  NO_VERSION,
  nameKinds,
  valueChecksum,
  versionOfRecord,
} from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { KeySet } from "../log/key-records.js";
import { KeySearch } from "../log/key-search.js";
import { confirmLeader, type KeyTarget, type TargetServices } from "../log/key-target.js";
import type { AppendWriter, StoredAppend } from "./append-writer.js";
import { checksumOf, demandNeverStored, findCommitted } from "./earlier-append.js";
import {
  type CheckOptions,
  checkVersion,
  mismatchError,
  type VersionMatch,
} from "./version-check.js";

export interface SentAppend {
  readonly key: Uint8Array;
  readonly expect: string;
  readonly appendId: Uint8Array;
  readonly isNamed: boolean;
  readonly isRepeat: boolean;
  /** Each record has the key, and the last one also has the append id. */
  readonly records: readonly RecordInput[];
}

export interface AppendContext {
  readonly broker: TargetServices;
  readonly writer: AppendWriter;
  readonly checkOptions: CheckOptions;
}

export interface AppendResult extends StoredAppend {
  readonly isDuplicate: boolean;
}

/** @throws MillraceError `VERSION_CONFLICT`, `KEY_PENDING`, `APPEND_OUTCOME_UNKNOWN`, and a producer's errors */
export async function appendToKey(
  context: AppendContext,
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
      const checked = checkVersion(target, { key, hash: keyHash, expect }, context.checkOptions);
      const match = checked instanceof Promise ? await checked : checked;
      const isNew = match === "match" && !isAny && !isNamed && !mayMatchAgain(append);
      const next = isNew ? "store" : await decide(context, target, append, match);
      if (typeof next === "object") {
        return next;
      }
      assertInvariant(next !== "store" || match === "match", "a stored append has matched", match);
      const stored =
        next === "store" && (await context.writer.store({ target, records, keyHash, observation }));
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
  { checkOptions, broker }: AppendContext,
  target: KeyTarget,
  append: SentAppend,
  match: VersionMatch,
): Promise<AppendResult | "store" | "check again"> {
  const { log, origin } = target;
  const { expect, isNamed, isRepeat, key, records } = append;
  if (match === "changed") {
    return "check again";
  }
  const search = new KeySearch(log, new KeySet([key]), checkOptions.indexTimeoutMs);
  const first = await findCommitted(target, search, append, checkOptions);
  if (first === "changed") {
    return "check again";
  }
  if (first !== undefined) {
    const differs = checksumOf(first) !== valueChecksum(records.at(-1)?.value ?? null);
    const warning = differs ? differingAppendWarning(log.partition.topic) : null;
    return { version: versionOfRecord(first, origin), warning, isDuplicate: true };
  }
  if (match === "mismatch") {
    await confirmLeader(broker, log);
  }
  if (match === "mismatch" ? isRepeat || isNamed : mayMatchAgain(append)) {
    const timestamp = records.at(-1)?.timestamp ?? 0;
    await demandNeverStored(log, search, { expect, isRepeat, timestamp }, match);
  }
  if (match === "mismatch") {
    throw mismatchError(target, append);
  }
  return "store";
}
