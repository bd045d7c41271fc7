// Merges the ended jobs of a topic's partitions by time, newest first. Each leader is asked for its
// share of the page, and again only when that is used up.

import type { Offset, ResponseOf } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { LIST_BYTES } from "../leader/job-content.js";
import type { EndedJob } from "./ended-sources.js";
import { LIST_TIME_MS, sizeOf } from "./read-ended.js";

type Part = Pick<ResponseOf<"readEndedJobs">, "jobs" | "next">;
export type ReadPart = (partition: number, before: Offset, limit: number) => Promise<Part>;

interface Cursor {
  readonly partition: number;
  /** The jobs that are read and not yet taken. */
  jobs: EndedJob[];
  next: Offset;
}

const positionOf = ({ jobs: [first], next }: Cursor): Offset =>
  first === undefined ? next : first.source.offset + 1;
const timeOf = ({ jobs: [first] }: Cursor): number =>
  first?.source.time ?? Number.NEGATIVE_INFINITY;
const needsRead = ({ jobs, next }: Cursor): boolean => jobs.length === 0 && next > 0;

export async function mergePartitions(
  clock: Clock,
  before: readonly Offset[],
  limit: number,
  read: ReadPart,
): Promise<ResponseOf<"listEndedJobs">> {
  const endMs = clock.monotonicMs() + LIST_TIME_MS;
  const cursors = before.map((next, partition): Cursor => ({ partition, jobs: [], next }));
  const jobs: EndedJob[] = [];
  const fill = async (cursor: Cursor): Promise<void> => {
    const share = Math.ceil(limit / cursors.filter((it) => positionOf(it) > 0).length);
    const part = await read(cursor.partition, cursor.next, Math.min(share, limit - jobs.length));
    cursor.jobs = [...part.jobs];
    cursor.next = part.next;
  };
  await Promise.all(cursors.filter(needsRead).map(fill));
  const start = cursors.map(positionOf);
  for (let bytes = 0; jobs.length < limit && bytes < LIST_BYTES.limit;) {
    const empty = cursors.filter(needsRead);
    if (empty.length > 0 && clock.monotonicMs() < endMs) {
      await Promise.all(empty.map(fill));
      continue;
    }
    const newest = cursors.reduce((best, cursor) =>
      timeOf(cursor) > timeOf(best) ? cursor : best,
    );
    const job = empty.length === 0 ? newest.jobs.shift() : undefined;
    if (job === undefined) {
      break;
    }
    jobs.push(job);
    bytes += sizeOf(job);
  }
  const next = cursors.map(positionOf);
  return { jobs, start, next: next.some((offset) => offset > 0) ? next : null };
}
