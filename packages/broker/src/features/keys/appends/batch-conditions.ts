// Checks the versions and the append ids of a transaction's batch. It names all appends that fail, so
// that a client whose callers share the transaction can store the others in one further attempt.
//
// Two transactions can each hold a key that the other needs. So only the one with the lower producer
// id waits for long. The other gets `KEY_PENDING`, and its client rolls it back and stores it again.

import { type BatchHeader, MillraceError } from "@millrace/protocol";
import { KeySet } from "../log/key-records.js";
import { KeySearch } from "../log/key-search.js";
import { confirmLeader, type KeyTarget } from "../log/key-target.js";
import { KEY_WAIT_TIMEOUT_MS } from "../log/leader-log.js";
import type { AppendServices } from "./append-request.js";
import { checksumOf, demandNeverStored, findCommitted } from "./earlier-append.js";
import {
  type CheckOptions,
  checkVersion,
  type Expectation,
  mismatchError,
  type VersionMatch,
} from "./version-check.js";

/** Even the higher id waits this long, because the holder is often about to commit. */
const YIELD_AFTER_MS = 50;

export interface Condition extends Expectation {
  readonly appendId: Uint8Array | undefined;
  /** The name of which a new record makes the check obsolete. */
  readonly observedHash: number | undefined;
}

/** Indexes of conditions, as the response reports them. */
export interface Causes {
  refused: number[] | undefined;
  repeated: number[] | undefined;
  /** Those of the stored values of `repeated`. */
  checksums?: number[];
}

interface CheckedBatch {
  readonly broker: AppendServices;
  readonly target: KeyTarget;
  readonly header: Pick<BatchHeader, "maxTimestamp" | "producerId">;
}

/** An object stands for a committed append with the same id. */
type Outcome = VersionMatch | { readonly checksum: number };

/**
 * Resolves to false if the check must begin again.
 * @throws MillraceError `VERSION_CONFLICT`, `KEY_PENDING` or `APPEND_OUTCOME_UNKNOWN`, after it has set `causes`
 */
export async function checkConditions(
  batch: CheckedBatch,
  conditions: readonly Condition[],
  causes: Causes,
): Promise<boolean> {
  const { broker, target } = batch;
  const outcomes = await outcomesOf(batch, conditions, causes);
  if (outcomes === undefined || outcomes.every((outcome) => outcome === "match")) {
    return outcomes !== undefined;
  }
  await confirmLeader(broker, target.log);
  causes.refused = outcomes.flatMap((it, index) => (it === "mismatch" ? index : []));
  if (causes.repeated !== undefined) {
    causes.repeated = outcomes.flatMap((it, index) => (typeof it === "object" ? index : []));
    causes.checksums = outcomes.flatMap((it) => (typeof it === "object" ? it.checksum : []));
  }
  broker.keyFigures.appends.conflict += causes.refused.length;
  broker.keyFigures.appends.repeated += causes.repeated?.length ?? 0;
  const first = conditions[outcomes.indexOf("mismatch")];
  throw first === undefined
    ? new MillraceError("VERSION_CONFLICT", "an append with this id is stored already")
    : mismatchError(target, first);
}

/** The ids are looked up after all versions, so an append that has caused a mismatch is found. */
async function outcomesOf(
  batch: CheckedBatch,
  conditions: readonly Condition[],
  causes: Causes,
): Promise<Outcome[] | undefined> {
  const { producerId } = batch.header;
  const transactionWaitMs = (holder: BatchHeader): number =>
    producerId < holder.producerId ? KEY_WAIT_TIMEOUT_MS : YIELD_AFTER_MS;
  const checkOptions = { producerId, indexTimeoutMs: KEY_WAIT_TIMEOUT_MS, transactionWaitMs };
  const outcomes: Outcome[] = [];
  const steps = [
    (condition: Condition) => checkVersion(batch.target, condition, checkOptions),
    (condition: Condition, index: number) =>
      checkId(batch, condition, outcomes[index] as VersionMatch, checkOptions),
  ];
  for (const step of steps) {
    for (const [index, condition] of conditions.entries()) {
      try {
        outcomes[index] = await step(condition, index);
      } catch (error) {
        causes.refused = [index];
        throw error;
      }
      if (outcomes[index] === "changed") {
        return undefined;
      }
    }
  }
  return outcomes;
}

async function checkId(
  { header, target }: CheckedBatch,
  { appendId, expect, key }: Condition,
  match: VersionMatch,
  checkOptions: CheckOptions,
): Promise<Outcome> {
  if (appendId === undefined) {
    return match;
  }
  const search = new KeySearch(target.log, new KeySet([key]), checkOptions.indexTimeoutMs);
  const first = await findCommitted(target, search, { appendId, key }, checkOptions);
  if (first !== undefined) {
    return first === "changed" ? first : { checksum: checksumOf(first) };
  }
  if (match === "mismatch") {
    const attempt = { expect, isRepeat: false, timestamp: header.maxTimestamp };
    await demandNeverStored(target.log, search, attempt, match);
  }
  return match;
}
