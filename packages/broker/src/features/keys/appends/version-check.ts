// Compares a key's version with the expected one. A match counts only while the caller's observation
// of the key shows no change. A mismatch is final, because it rests on a committed record.

import {
  ANY_VERSION,
  type BatchHeader,
  conflictError,
  countsFor,
  MillraceError,
  NO_VERSION,
  type Offset,
  parseVersion,
  readers,
  versionOfRecord,
} from "@millrace/protocol";
import { type BatchFacts, KeySet } from "../log/key-records.js";
import { KeySearch } from "../log/key-search.js";
import type { KeyTarget } from "../log/key-target.js";
import type { LeaderLog } from "../log/leader-log.js";

export interface Expectation {
  readonly key: Uint8Array;
  /** The key's hash in the name index. */
  readonly hash: number;
  readonly expect: string;
}

export interface CheckOptions {
  /** The records of this producer's open transaction do not count. -1: none. */
  readonly producerId: number;
  /** How long to wait for the index. */
  readonly indexTimeoutMs: number;
  /** Returns how long to wait for the open transaction of a batch that has the key. */
  transactionWaitMs(holder: BatchHeader): number;
}

/** `changed`: the check has waited, and must begin again with a new observation. */
export type VersionMatch = "match" | "mismatch" | "changed";

/** Answers synchronously for a cached version. */
export function checkVersion(
  target: KeyTarget,
  expectation: Expectation,
  checkOptions: CheckOptions,
): VersionMatch | Promise<VersionMatch> {
  const { log } = target;
  const { expect, hash } = expectation;
  const { logStartOffset, names } = log.partition;
  const isKnown =
    expect === ANY_VERSION
      ? log.openTransactions.size === 0
      : names.heads.versionOf(hash) === expect &&
        (logStartOffset === 0 || (parseVersion(expect)?.offset ?? -1) >= logStartOffset);
  return isKnown
    ? "match"
    : compare(target, expectation, checkOptions, log.partition.log.logEndOffset);
}

async function compare(
  target: KeyTarget,
  expectation: Expectation,
  checkOptions: CheckOptions,
  before: Offset,
): Promise<VersionMatch> {
  const { log, origin, waits } = target;
  const { expect, key } = expectation;
  const { highWatermark } = log.partition;
  const isOwn = ({ header }: BatchFacts): boolean =>
    header.producerId === checkOptions.producerId && log.isOpen(header);
  const search = new KeySearch(log, new KeySet([key]), checkOptions.indexTimeoutMs);
  const head = await search.last(before, { isSkipped: isOwn });
  const holder = head && (await holderOf(log, search, head.batch, checkOptions));
  if (holder !== undefined) {
    await waits.whenEnded(log, holder.header, checkOptions.transactionWaitMs(holder.header));
    return "changed";
  }
  const version = head === undefined ? NO_VERSION : versionOfRecord(head.record, origin);
  if (expect === ANY_VERSION || expect === version) {
    return "match";
  }
  if (await namesReplay(target, search, expect, head?.record.offset ?? -1)) {
    return "match";
  }
  if (head === undefined || head.record.offset < highWatermark) {
    return "mismatch";
  }
  // The second look leaves out later records, so a busy key cannot put the outcome off for ever.
  const { offset } = head.record;
  await log.whenSettled(offset);
  const match = await compare(target, expectation, checkOptions, offset + 1);
  return match === "mismatch" ? match : "changed";
}

/** Resolves to the batch of a transaction whose end can change the key's history up to its head. */
async function holderOf(
  log: LeaderLog,
  search: KeySearch,
  head: BatchFacts,
  { producerId }: CheckOptions,
): Promise<BatchFacts | undefined> {
  if (log.isOpen(head.header) || log.isAborted(head)) {
    return head;
  }
  // A plain send does not wait, so it can lie behind an open transaction's record.
  const { baseOffset } = head.header;
  const earlier = [...log.openTransactions].filter(
    ([id, { firstOffset }]) => id !== producerId && firstOffset < baseOffset,
  );
  return earlier.length === 0 ? undefined : await search.firstOpen(baseOffset, new Map(earlier));
}

/** Leaders of release 0.7.0 give a key the version of a replay. It holds until the key's next event. */
async function namesReplay(
  { log, origin }: KeyTarget,
  search: KeySearch,
  version: string,
  lastEventOffset: Offset,
): Promise<boolean> {
  const { highWatermark, logStartOffset, topic } = log.partition;
  const offset = parseVersion(version)?.offset ?? -1;
  if (offset <= lastEventOffset || offset < logStartOffset || offset >= highWatermark) {
    return false;
  }
  const { record } = await search.recordAt(offset);
  return (
    record !== undefined &&
    versionOfRecord(record, origin) === version &&
    !countsFor(readers.history, record, topic)
  );
}

/** A replaced cluster does not know the key's version, so reading it again there would not help. */
export const mismatchError = (
  { log, replacement }: KeyTarget,
  expectation: Pick<Expectation, "expect" | "key">,
): MillraceError =>
  replacement === undefined
    ? conflictError(log.partition.topic, expectation)
    : new MillraceError("POLICY_VIOLATION", replacement);
