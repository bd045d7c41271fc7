// The pages of a queue's partition, which hold its parked jobs beside the `offset` record. The
// coordinator reads neither. The progress has a checksum of its pages, and a leader that finds others
// delivers all records from the offset on. Pages are therefore written before their offset.

import type { GroupRecord, QueuePage } from "@millrace/protocol";
import type { StateRecord } from "../state/apply.js";
import { type GroupState, pagesKey, type QueuePlace } from "../state/group-state.js";
import { freeBytes } from "../state/size.js";

/** One queue's share of the coordinator's memory. All its pages fit into one response. */
const GROUP_PAGE_BYTES_MAX = 32 * 1024 * 1024;

/** Returns the partition's pages; undefined for none. */
export function pagesOf(state: GroupState, place: QueuePlace): QueuePage[] | undefined {
  const pages = state.pages.size === 0 ? undefined : state.pages.get(pagesKey(place));
  return pages && Array.from(pages, ([number, { jobs }]) => ({ number, jobs }));
}

/** Parked jobs leave a quarter of the coordinator's memory to members and offsets. */
export const arePagesFull = (state: GroupState, groupId: string): boolean =>
  (state.pageBytes.get(groupId) ?? 0) >= GROUP_PAGE_BYTES_MAX ||
  freeBytes(state) < state.config.stateBytesMax / 4;

type PageRecord = Extract<GroupRecord, { kind: "page" }>;

/** Returns the records that store these pages. An empty page is deleted. */
export const pageRecords = (
  { groupId, partition, topicId }: QueuePlace,
  pages: readonly QueuePage[],
): PageRecord[] =>
  pages.map(({ jobs, number }) => {
    const body = jobs.length === 0 ? null : { jobs };
    return { kind: "page", groupId, topicId, partition, number, body };
  });

const areEqual = (one: Uint8Array, other: Uint8Array | undefined): boolean =>
  one.length === other?.length && one.every((byte, at) => byte === other[at]);

/** Returns the records that turn the pages `before` into the pages `after`. */
export function changedPages(
  place: QueuePlace,
  before: readonly QueuePage[] = [],
  after: readonly QueuePage[] = [],
): PageRecord[] {
  const stored = new Map(before.map(({ jobs, number }) => [number, jobs]));
  const kept = new Set(after.map(({ number }) => number));
  const deleted = before
    .filter(({ number }) => !kept.has(number))
    .map(({ number }) => ({ number, jobs: new Uint8Array(0) }));
  const changed = after.filter(({ jobs, number }) => !areEqual(jobs, stored.get(number)));
  return pageRecords(place, [...deleted, ...changed]);
}

/** Returns the records after which the partition has exactly these pages. */
export const replacePages = (
  state: GroupState,
  place: QueuePlace,
  pages?: readonly QueuePage[],
): StateRecord[] => changedPages(place, pagesOf(state, place), pages);

/** Returns the records that delete the pages of offsets which are reset or deleted by `records`. */
export const orphanedPages = (state: GroupState, records: readonly StateRecord[]): StateRecord[] =>
  records.flatMap((record) =>
    record.kind === "offset" && !record.body?.progress ? replacePages(state, record) : [],
  );
