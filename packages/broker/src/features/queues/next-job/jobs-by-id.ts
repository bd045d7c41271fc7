// Finds the jobs of an id in a queue's partition, by the partition's index of names.

import {
  type DecodedRecord,
  isNewVersion,
  isSealed,
  nameKinds,
  type Offset,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  replayOriginIn,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import { sameBytes } from "../../../util/same-bytes.js";
import { within } from "../../../util/within.js";
import type { OpenQueue } from "../open-queue.js";

/** A replayed job has its id as an alias. */
export const KINDS: readonly (typeof nameKinds)["alias" | "id"][] = [nameKinds.id, nameKinds.alias];
const PAGE_OFFSETS = new Budget("queue.replaced.offsets", 64);
/** A fetch waits this long for an index that is being built. Its worker then asks again. */
const INDEX_WAIT_MS = 2_000;

export const isCopy = ({ headers }: DecodedRecord): boolean =>
  headers.some(({ key }) => key === RECORD_COPY_HEADER);

/** Any sender can copy an id into its headers. Such a record is a job of that id only as an unchanged replay. */
function isJobOf(record: DecodedRecord, id: Uint8Array, topic: string): boolean {
  const { headers } = record;
  const own = headers.findLast(({ key }) => key === RECORD_ID_HEADER)?.value;
  const isOwn =
    !isCopy(record) || (replayOriginIn(headers, topic) !== undefined && isSealed(record));
  return isOwn && own !== null && own !== undefined && sameBytes(own, id);
}

/** Resolves to the first page of offsets for each hash, by its index in the list. */
export function findHashes(
  { partition, runtime }: OpenQueue,
  hashes: readonly number[],
  from: Offset,
): Promise<ReadonlyMap<number, readonly Offset[]>> {
  const { logStartOffset, names } = partition;
  const query = { from: Math.max(from, logStartOffset), sinceMs: 0, limit: PAGE_OFFSETS.limit };
  names.expectLookUps();
  return within(runtime.clock, INDEX_WAIT_MS, names.index.find(hashes, query));
}

/** Resolves to whether a new version of the id lies between two offsets, be it finished or not. */
export async function hasVersionBetween(
  queue: OpenQueue,
  id: Uint8Array,
  after: Offset,
  end: Offset,
): Promise<boolean> {
  const { partition, runtime } = queue;
  const hash = partition.names.hashOf(id, nameKinds.id);
  const cursor = new BatchCursor(partition, runtime.compute, "one batch");
  for (let from = after + 1; from < end;) {
    const page = (await findHashes(queue, [hash], from)).get(0) ?? [];
    for (const offset of page.filter((each) => each < end)) {
      const record = (await cursor.getIfStored(offset, queue.isolation()))?.record(offset);
      const { topic } = partition;
      if (record && isJobOf(record, id, topic) && isNewVersion(record.headers, topic)) {
        return true;
      }
    }
    from = (page[PAGE_OFFSETS.limit - 1] ?? end) + 1;
  }
  return false;
}

/** Reads each unfinished candidate before `end`, because hashes collide. It skips the finished ones page by page. */
export async function* unfinishedJobs(
  queue: OpenQueue,
  { end, hash, id }: { readonly hash: number; readonly id: Uint8Array; readonly end: Offset },
  firstPage: readonly Offset[],
): AsyncGenerator<DecodedRecord> {
  const { partition, runtime, window } = queue;
  const cursor = new BatchCursor(partition, runtime.compute, "one batch");
  for (let page = firstPage; page.length > 0;) {
    for (const offset of page.filter((each) => each < end && window.isUnfinished(each))) {
      const record = (await cursor.getIfStored(offset, queue.isolation()))?.record(offset);
      if (record !== undefined && isJobOf(record, id, partition.topic)) {
        yield record;
      }
    }
    const from = window.firstUnfinished((page[PAGE_OFFSETS.limit - 1] ?? end) + 1);
    page = from < end ? ((await findHashes(queue, [hash], from)).get(0) ?? []) : [];
  }
}
