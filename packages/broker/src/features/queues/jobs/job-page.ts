// One page of parked jobs: those among 256 neighbouring offsets, in their order. A job takes 8 bytes:
// its offset within the page (uint8), its attempts times 4 plus its interruptions (uint16), and its
// due time (uint40).
//
// A job that is *held back* waits for its key's limit, and not for a time. It has 3 in the place of
// its interruptions, and its subqueue's number times 32 plus its interruptions in the place of its due time.
// A prioritized queue holds back all its waiting jobs (priority-subqueues.ts).

import { JOB_PRIORITY_MAX, murmur2, type Offset, type QueuePage } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";

export const PAGE_OFFSETS = 256;
export const PARKED_ATTEMPTS_MAX = 2 ** 14 - 1;
/** The due time of a job that is held back. It is before any other, so the job counts as waiting. */
export const ALWAYS_DUE_MS = Number.MIN_SAFE_INTEGER;
const JOB_BYTES = 8;
const HELD_BACK = 3;
const INTERRUPTION_VALUES = 32;

export interface ParkedJob {
  readonly offset: Offset;
  readonly attempts: number;
  /** At most 2, or 31 for a job that is held back. */
  readonly interruptions: number;
  /** A whole number, by the clock of the pages. */
  readonly dueMs: number;
  /** The 35 bits that stand for the key or the priority of a job that is held back. */
  readonly subqueue?: number | undefined;
}

/** A page that has jobs, with the figures that spare most searches its decoding. */
export interface JobPage extends QueuePage {
  readonly count: number;
  readonly first: Offset;
  readonly last: Offset;
  readonly earliestMs: number;
  readonly latestMs: number;
  /** The earliest due time of the jobs that are not held back. */
  readonly nextDueMs: number;
  readonly heldBackCount: number;
  readonly checksum: number;
}

/** Whether a held-back job waits for its key. The lowest numbers stand for priorities instead. */
export const standsForKey = (subqueue: number): boolean => subqueue > JOB_PRIORITY_MAX;

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

const dueAt = (view: DataView, at: number): number =>
  view.getUint8(at + 3) * 2 ** 32 + view.getUint32(at + 4);

const isHeldBackAt = (view: DataView, at: number): boolean =>
  (view.getUint8(at + 2) & 3) === HELD_BACK;

const subqueueAt = (view: DataView, at: number): number =>
  Math.floor(dueAt(view, at) / INTERRUPTION_VALUES);

function readJob(number: number, view: DataView, at: number): ParkedJob {
  const counts = view.getUint16(at + 1);
  const isHeldBack = isHeldBackAt(view, at);
  return {
    offset: number * PAGE_OFFSETS + view.getUint8(at),
    attempts: counts >> 2,
    interruptions: isHeldBack ? dueAt(view, at) % INTERRUPTION_VALUES : counts & 3,
    dueMs: isHeldBack ? ALWAYS_DUE_MS : dueAt(view, at),
    subqueue: isHeldBack ? subqueueAt(view, at) : undefined,
  };
}

export function jobsOf({ jobs, number }: QueuePage): ParkedJob[] {
  const view = viewOf(jobs);
  const found: ParkedJob[] = [];
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    found.push(readJob(number, view, at));
  }
  return found;
}

/** Returns the job at an offset of the page, without decoding the others. */
export function jobAt({ jobs, number }: QueuePage, offset: Offset): ParkedJob | undefined {
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    if (jobs[at] === offset % PAGE_OFFSETS) {
      return readJob(number, viewOf(jobs), at);
    }
  }
  return undefined;
}

/** Returns the page's first neighbouring jobs from an offset on, and decodes none. The page must have such a job. */
export function runIn({ jobs, number }: QueuePage, from: Offset): { first: Offset; last: Offset } {
  const offsetAt = (at: number): Offset => number * PAGE_OFFSETS + (jobs[at] ?? Number.NaN);
  let at = 0;
  while (offsetAt(at) < from) {
    at += JOB_BYTES;
  }
  const first = offsetAt(at);
  while (offsetAt(at + JOB_BYTES) === offsetAt(at) + 1) {
    at += JOB_BYTES;
  }
  return { first, last: offsetAt(at) };
}

/** Counts the page's jobs that are held back, by subqueue. */
export function heldBackCounts({ jobs }: QueuePage): Map<number, number> {
  const view = viewOf(jobs);
  const counts = new Map<number, number>();
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    if (isHeldBackAt(view, at)) {
      const subqueue = subqueueAt(view, at);
      counts.set(subqueue, (counts.get(subqueue) ?? 0) + 1);
    }
  }
  return counts;
}

/** Returns the offset of the subqueue's first job that the page holds back. */
export function firstHeldBack({ jobs, number }: QueuePage, subqueue: number): Offset | undefined {
  const view = viewOf(jobs);
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    if (isHeldBackAt(view, at) && subqueueAt(view, at) === subqueue) {
      return number * PAGE_OFFSETS + view.getUint8(at);
    }
  }
  return undefined;
}

/** @param jobs at least one, in the order of their offsets */
export function pageWith(number: number, jobs: readonly ParkedJob[]): JobPage {
  const bytes = new Uint8Array(jobs.length * JOB_BYTES);
  const view = viewOf(bytes);
  for (const [index, { attempts, dueMs, interruptions, subqueue, offset }] of jobs.entries()) {
    assertInvariant(offset > (jobs[index - 1]?.offset ?? -1), "a job is parked once", offset);
    const at = index * JOB_BYTES;
    const due = subqueue === undefined ? dueMs : subqueue * INTERRUPTION_VALUES + interruptions;
    view.setUint8(at, offset % PAGE_OFFSETS);
    view.setUint16(at + 1, attempts * 4 + (subqueue === undefined ? interruptions : HELD_BACK));
    view.setUint8(at + 3, Math.floor(due / 2 ** 32));
    view.setUint32(at + 4, due % 2 ** 32);
  }
  return openPage({ number, jobs: bytes });
}

/** Returns the page without one of its jobs, and decodes none; undefined if that was the last. */
export function pageWithout({ jobs, number }: QueuePage, offset: Offset): JobPage | undefined {
  const rest = new Uint8Array(jobs.length - JOB_BYTES);
  let at = 0;
  while (at < rest.length && jobs[at] !== offset % PAGE_OFFSETS) {
    at += JOB_BYTES;
  }
  rest.set(jobs.subarray(0, at));
  rest.set(jobs.subarray(at + JOB_BYTES), at);
  return rest.length === 0 ? undefined : openPage({ number, jobs: rest });
}

/** The checksum of a set of pages is the sum of these, modulo 2^32. */
export const checksumOf = ({ jobs, number }: QueuePage): number =>
  Math.imul(murmur2(jobs), 2 * number + 1) >>> 0;

export function openPage(page: QueuePage): JobPage {
  const { jobs, number } = page;
  const view = viewOf(jobs);
  let nextDueMs = Number.POSITIVE_INFINITY;
  let latestMs = ALWAYS_DUE_MS;
  let heldBackCount = 0;
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    if (isHeldBackAt(view, at)) {
      heldBackCount += 1;
    } else {
      nextDueMs = Math.min(nextDueMs, dueAt(view, at));
      latestMs = Math.max(latestMs, dueAt(view, at));
    }
  }
  return {
    number,
    jobs,
    count: jobs.length / JOB_BYTES,
    first: number * PAGE_OFFSETS + view.getUint8(0),
    last: number * PAGE_OFFSETS + view.getUint8(jobs.length - JOB_BYTES),
    earliestMs: heldBackCount > 0 ? ALWAYS_DUE_MS : nextDueMs,
    latestMs,
    nextDueMs,
    heldBackCount,
    // Release 0.5.0 would read a key's hash as a due time in decades. With this addend it finds a
    // wrong checksum instead, and delivers the jobs again.
    checksum: (checksumOf(page) + heldBackCount) >>> 0,
  };
}
