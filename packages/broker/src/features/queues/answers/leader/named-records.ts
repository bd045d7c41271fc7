// Reads the records of a led partition that have a name. The partition's index gives their offsets.

import { textBytes } from "@millrace/client-core";
import {
  type DecodedRecord,
  isMillraceError,
  JOB_TOKEN_HEADER,
  LETTER_OFFSET_HEADER,
  MillraceError,
  nameKinds,
  type Offset,
  RECORD_ID_HEADER,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { hashAsKind } from "@millrace/storage";
import { BatchCursor, type OpenBatch } from "../../../../partitions/batch-cursor.js";
import { type Isolation, type Partition, UNCOMMITTED } from "../../../../partitions/partition.js";
import { sameBytes } from "../../../../util/same-bytes.js";
import { within } from "../../../../util/within.js";
import type { QueueBroker } from "../../services.js";

/** One request reads at most this many bytes, and this many of a name's records. */
const REQUEST_BYTES = new Budget("queue.search.bytes", 4 * 1024 * 1024);
const REQUEST_OFFSETS = 4096;
/** Opening a batch costs as much time as reading this many bytes. */
const BATCH_COST_BYTES = 512;
/** The size of a read for a query without a name, which needs every batch. */
const SCAN_BYTES = new Budget("queue.scan.bytes", 128 * 1024);
/** A request waits this long for an index that is being built. Its client then asks again. */
const BUILD_WAIT_MS = 2_000;

type Broker = Pick<QueueBroker, "partitions" | "runtime">;
type IndexRange = { readonly from: Offset; readonly limit?: number };

export interface RecordName {
  readonly bytes: Uint8Array;
  readonly kinds: readonly number[];
  /** A record has the name if it is the value of one of these. */
  readonly headers: readonly string[];
}

const jobKinds = [nameKinds.id, nameKinds.requestKey, nameKinds.alias];
const jobHeaders = [RECORD_ID_HEADER, JOB_TOKEN_HEADER];

/** A record id, a copy's id, or a delayed job's token. */
export const jobName = (name: string): RecordName => ({
  bytes: textBytes(name),
  kinds: jobKinds,
  headers: jobHeaders,
});

/** The offset of the record that a dead letter is about. */
export const letterName = (offset: string): RecordName => ({
  bytes: textBytes(offset),
  kinds: [nameKinds.letter],
  headers: [LETTER_OFFSET_HEADER],
});

/** A record's key, on a topic with `key.index`. Only the index can find it. */
export const keyName = (key: string): RecordName => ({
  bytes: textBytes(key),
  kinds: [nameKinds.key],
  headers: [],
});

export interface NamedQuery {
  readonly partition: Partition;
  readonly isolation: Isolation;
  /** The name to search for. If it is undefined, every record matches. */
  readonly name: RecordName | undefined;
  readonly offset: Offset;
  /** Returns the first offset from this one on that is worth a look. */
  readonly skip?: (offset: Offset) => Offset;
}

/** The offsets before `end` whose records may match. */
interface Candidates {
  readonly end: Offset;
  /** Returns the first of them from this offset on, or at least `end`. The argument must not fall. */
  next(offset: Offset): Offset;
}

export function hasHeader({ headers }: DecodedRecord, key: string, wanted: Uint8Array): boolean {
  const value = headers.findLast((header) => header.key === key)?.value;
  return value ? sameBytes(value, wanted) : false;
}

/**
 * Passes the matches to `visit`, until that returns true or the request's share of work is used up.
 * @returns the offset at which to go on; null at the end of the log
 */
export async function visitNamed(
  broker: Broker,
  { isolation, name, offset: first, partition, skip }: NamedQuery,
  visit: (record: DecodedRecord, batch: OpenBatch) => boolean,
): Promise<Offset | null> {
  const stableEnd = partition.readableEnd(isolation);
  const end = partition.highWatermark;
  const wanted = (offset: Offset): Offset =>
    Math.max(partition.logStartOffset, skip?.(offset) ?? offset);
  const from = wanted(first);
  const candidates: Candidates =
    name === undefined
      ? { end, next: (offset) => offset }
      : await candidatesOf(broker, partition, name, { from, end });
  const isMatch = (record: DecodedRecord): boolean =>
    name?.headers.some((key) => hasHeader(record, key, name.bytes)) ?? true;

  const cursor = new BatchCursor(
    partition,
    broker.runtime.compute,
    name === undefined ? SCAN_BYTES.limit : "one batch",
  );
  let offset = candidates.next(wanted(from));
  for (let bytes = 0; offset < candidates.end && bytes < REQUEST_BYTES.limit;) {
    const isStable = offset < stableEnd;
    const batch: OpenBatch = await cursor.get(offset, isStable ? isolation : UNCOMMITTED);
    const { isTransactional, lastOffset } = batch.header;
    while (offset <= lastOffset && offset < candidates.end) {
      // Behind an open transaction, only the records outside any transaction are certain to stay.
      const record = isStable || !isTransactional ? batch.record(offset) : undefined;
      if (record !== undefined && isMatch(record) && visit(record, batch)) {
        return offset + 1;
      }
      offset = candidates.next(wanted(batch.offsets[batch.indexOf(offset + 1)] ?? lastOffset + 1));
    }
    bytes += batch.cut(0, batch.offsets.length).length + BATCH_COST_BYTES;
  }
  return offset < end ? offset : null;
}

const hashesOf = ({ partitions }: Broker, { bytes, kinds }: RecordName): number[] => {
  const hash = partitions.names.indexes.hash.of(bytes, kinds[0] ?? 0);
  return kinds.map((kind) => hashAsKind(hash, kind));
};

/** Answers from memory. False means that no record has the name; true means nothing. */
export const mayHaveName = (
  broker: Broker,
  { logStartOffset, names }: Partition,
  name: RecordName,
): boolean =>
  names.index.mayHave(hashesOf(broker, name), { from: logStartOffset, sinceMs: 0, limit: 1 });

/**
 * Resolves to the offsets from `from` on whose records may have each name: the lowest ones, up to
 * `limit` for each of the name's kinds. It reads no record.
 * @throws MillraceError `OFFSET_NOT_AVAILABLE` while the index is being built
 */
export async function offsetsOfNames(
  broker: Broker,
  partition: Partition,
  names: readonly RecordName[],
  range: IndexRange,
): Promise<Offset[][]> {
  const hashes = names.map((name) => hashesOf(broker, name));
  const matches = await findHashes(broker, partition, hashes.flat(), range);
  if (matches === undefined) {
    const message = `the index of ${partition.topic}-${partition.partition} is being built; try again`;
    throw new MillraceError("OFFSET_NOT_AVAILABLE", message);
  }
  let place = 0;
  return hashes.map((own) =>
    own.reduce<Offset[]>((found) => {
      const more = matches.get(place++);
      return more === undefined ? found : found.concat(more);
    }, []),
  );
}

/** Like `offsetsOfNames`, as one rising list for all the names. */
export async function offsetsOfAny(
  broker: Broker,
  partition: Partition,
  names: readonly RecordName[],
  from: Offset,
): Promise<Offset[]> {
  const offsets = await offsetsOfNames(broker, partition, names, { from });
  return [...new Set(offsets.flat())].sort((one, other) => one - other);
}

/** Resolves to undefined while the index is being built. */
async function findHashes(
  broker: Broker,
  { logStartOffset, names }: Partition,
  hashes: readonly number[],
  { from, limit = Number.MAX_SAFE_INTEGER }: IndexRange,
): Promise<ReadonlyMap<number, readonly Offset[]> | undefined> {
  names.expectLookUps();
  const query = { from: Math.max(from, logStartOffset), sinceMs: 0, limit };
  const found = names.index.find(hashes, query);
  return await within(broker.runtime.clock, BUILD_WAIT_MS, found).catch((error: unknown) =>
    isMillraceError(error) && error.code === "REQUEST_TIMED_OUT"
      ? undefined
      : Promise.reject(error),
  );
}

async function candidatesOf(
  broker: Broker,
  partition: Partition,
  name: RecordName,
  { end, from }: { readonly from: Offset; readonly end: Offset },
): Promise<Candidates> {
  const range = { from, limit: REQUEST_OFFSETS };
  const matches = await findHashes(broker, partition, hashesOf(broker, name), range);
  const offsets = [...(matches?.values() ?? [])].flat().sort((one, other) => one - other);
  const knownTo = Math.min(
    end,
    matches === undefined ? from : (offsets[REQUEST_OFFSETS - 1] ?? end),
  );
  let place = 0;
  return {
    end: knownTo,
    next(offset) {
      while ((offsets[place] ?? offset) < offset) {
        place++;
      }
      return Math.max(offset, Math.min(knownTo, offsets[place] ?? knownTo));
    },
  };
}
