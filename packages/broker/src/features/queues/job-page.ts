// One page of parked jobs: those among 256 neighbouring offsets, in their order. A job takes 8 bytes:
// its offset within the page (uint8), its attempts times 4 plus its interruptions (uint16), and its
// due time (uint40).

import { murmur2, type Offset } from "@millrace/protocol";
import type { QueuePage } from "@millrace/protocol/internal";

export const PAGE_OFFSETS = 256;
export const PARKED_ATTEMPTS_MAX = 2 ** 14 - 1;
const JOB_BYTES = 8;

export interface ParkedJob {
  readonly offset: Offset;
  readonly attempts: number;
  /** At most 3. */
  readonly interruptions: number;
  /** A whole number, by the clock of the pages. */
  readonly dueMs: number;
}

/** A page that has jobs, with the figures that spare most searches its decoding. */
export interface JobPage extends QueuePage {
  readonly count: number;
  readonly first: Offset;
  readonly last: Offset;
  readonly earliestMs: number;
  readonly latestMs: number;
  readonly checksum: number;
}

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

const dueAt = (view: DataView, at: number): number =>
  view.getUint8(at + 3) * 2 ** 32 + view.getUint32(at + 4);

export function jobsOf({ jobs, number }: QueuePage): ParkedJob[] {
  const view = viewOf(jobs);
  const found: ParkedJob[] = [];
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    const counts = view.getUint16(at + 1);
    found.push({
      offset: number * PAGE_OFFSETS + view.getUint8(at),
      attempts: counts >> 2,
      interruptions: counts & 3,
      dueMs: dueAt(view, at),
    });
  }
  return found;
}

/** @param jobs at least one, in the order of their offsets */
export function pageWith(number: number, jobs: readonly ParkedJob[]): JobPage {
  const bytes = new Uint8Array(jobs.length * JOB_BYTES);
  const view = viewOf(bytes);
  for (const [index, { attempts, dueMs, interruptions, offset }] of jobs.entries()) {
    const at = index * JOB_BYTES;
    view.setUint8(at, offset % PAGE_OFFSETS);
    view.setUint16(at + 1, attempts * 4 + interruptions);
    view.setUint8(at + 3, Math.floor(dueMs / 2 ** 32));
    view.setUint32(at + 4, dueMs % 2 ** 32);
  }
  return openPage({ number, jobs: bytes });
}

const checksumOf = ({ jobs, number }: QueuePage): number =>
  Math.imul(murmur2(jobs), 2 * number + 1) >>> 0;

export function openPage(page: QueuePage): JobPage {
  const { jobs, number } = page;
  const view = viewOf(jobs);
  let earliestMs = Number.POSITIVE_INFINITY;
  let latestMs = 0;
  for (let at = 0; at < jobs.length; at += JOB_BYTES) {
    earliestMs = Math.min(earliestMs, dueAt(view, at));
    latestMs = Math.max(latestMs, dueAt(view, at));
  }
  return {
    number,
    jobs,
    count: jobs.length / JOB_BYTES,
    first: number * PAGE_OFFSETS + view.getUint8(0),
    last: number * PAGE_OFFSETS + view.getUint8(jobs.length - JOB_BYTES),
    earliestMs,
    latestMs,
    checksum: checksumOf(page),
  };
}
