// Traces the failures of a commit to the writes that have caused them. Pure.

import { conflictError, MillraceError } from "@millrace/protocol";
import type { TakenRecord } from "../intake/taken-record.js";
import { hasAppendId } from "./key-appends.js";
import type { Write } from "./transaction-batches.js";
import { nothingCommitted } from "./transaction-errors.js";

/** The reason why some records of a commit were not stored. */
export interface Failure {
  readonly error: MillraceError;
  /** At least one of them is the cause. */
  readonly records: readonly TakenRecord[];
  /** Each of `records` is a cause. */
  readonly isExact?: boolean;
  /** The records whose append ids are committed already. */
  readonly repeated?: readonly TakenRecord[];
  /** The same records may succeed in a new transaction. */
  readonly startsAgain?: boolean;
  /** The partition has given no response, and may be slow to take a marker too. */
  readonly isUnanswered?: boolean;
}

export type Blame =
  /** Nothing is known against the write. */
  | { readonly kind: "unaffected" }
  /** The write may have caused the failure, which an attempt with fewer writes will show. */
  | { readonly kind: "suspect" }
  /** All its append ids are committed already. */
  | { readonly kind: "duplicate" }
  | { readonly kind: "refused"; readonly error: MillraceError };

/** A commit that is certainly rolled back, with a blame for each of its writes. */
export interface Refusal {
  readonly error: MillraceError;
  readonly blames: readonly Blame[];
}

/** The errors that one record can cause. Any other concerns a topic, a right or the transaction. */
const ofRecord: ReadonlySet<string> = new Set([
  "APPEND_OUTCOME_UNKNOWN",
  "INVALID_ARGUMENT",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "RECORD_TOO_LARGE",
  "VERSION_CONFLICT",
]);

export const isCausedByRecord = ({ error, startsAgain }: Failure): boolean =>
  !startsAgain && ofRecord.has(error.code);

export const isConflict = ({ error }: Failure): boolean => error.code === "VERSION_CONFLICT";

/** At least one blame is not `unaffected`, and a lone write is no `suspect`. */
export function blamesOf(writes: readonly Write[], failures: readonly Failure[]): Blame[] {
  const repeated = new Set(failures.flatMap((failure) => failure.repeated ?? []));
  const causes = new Map(
    failures.flatMap((failure) => failure.records.map((record) => [record, failure] as const)),
  );
  return writes.map((write): Blame => {
    const named = write.filter(hasAppendId);
    const stored = named.filter((record) => repeated.has(record));
    if (named.length > 0 && stored.length === named.length) {
      return { kind: "duplicate" };
    }
    if (writes.length === 1) {
      return { kind: "refused", error: nothingCommitted(loneError(named, stored, failures)) };
    }
    const record = write.find((each) => causes.has(each));
    const failure = record && causes.get(record);
    if (record === undefined || failure === undefined) {
      return { kind: stored.length > 0 ? "suspect" : "unaffected" };
    }
    // Another write's refusal may have kept the leaders from looking at all ids of this one.
    return failure.isExact && isCausedByRecord(failure) && named.length === 0
      ? { kind: "refused", error: nothingCommitted(errorOf(record, failure)) }
      : { kind: "suspect" };
  });
}

function errorOf({ expect, key, topic }: TakenRecord, failure: Failure): MillraceError {
  if (!isConflict(failure) || expect === undefined) {
    return failure.error;
  }
  const { code, reason } = conflictError(topic, { expect, key: key as Uint8Array });
  return new MillraceError(code, reason, { details: failure.error.details });
}

/** A conflict means that no id is stored, so it yields to an error that leaves this open. */
function loneError(named: Write, stored: Write, failures: readonly Failure[]): MillraceError {
  const other = failures.find((failure) => !isConflict(failure));
  const [first] = stored;
  const missing = named.find((record) => !stored.includes(record));
  if (other !== undefined || first === undefined || missing === undefined) {
    return (other ?? (failures[0] as Failure)).error;
  }
  const nameOf = ({ appendId, topic }: TakenRecord): string =>
    `${JSON.stringify(appendId)} in topic ${topic}`;
  return new MillraceError(
    "INVALID_ARGUMENT",
    `appendId: only ${stored.length} of the transaction's ${named.length} appends are stored already. One key has ${nameOf(first)}, and another append's key lacks ${nameOf(missing)}. Give a new transaction new ids`,
    { details: { topic: first.topic, appendId: first.appendId } },
  );
}

/** Returns the suspects in two halves, either of which may be empty. */
export function halvesOfSuspects<T>(items: readonly T[], blames: readonly Blame[]): T[][] {
  const suspects = items.filter((_, index) => blames[index]?.kind === "suspect");
  const middle = suspects.length >> 1;
  return [suspects.slice(0, middle), suspects.slice(middle)];
}
