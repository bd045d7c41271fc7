// Turns a list that the brokers give in steps into pages of the jobs that match a search.

import type { FailedRecord, QueueJob, ScheduledRecord } from "millrace";

export interface FailedJob extends Pick<QueueJob, "key" | "value"> {
  readonly state: "failed";
  readonly jobId: string | undefined;
  readonly letter: FailedRecord;
}

export type DelayedJob = ScheduledRecord & { readonly state: "delayed" };
export type Job = QueueJob | DelayedJob | FailedJob;

/** Returns up to `limit` jobs behind `after`; fewer only at the end of the list. */
export type JobSource<J> = (after: J | undefined, limit: number) => Promise<readonly J[]>;

export interface JobPage<J> {
  readonly jobs: readonly J[];
  /** The job behind which the next page begins; undefined on the last page. */
  readonly next: J | undefined;
}

export const PAGE_JOBS = 25;
/** A page ends early after this many jobs, so that a search in a long queue responds. */
export const SEARCHED_JOBS_MAX = 10_000;
const STEP_JOBS = 1_000;

const decoder = new TextDecoder();

export function hasText(job: Job, text: string): boolean {
  const parts = [job.key, job.value].map((bytes) => (bytes === null ? "" : decoder.decode(bytes)));
  const names = "letter" in job ? [job.jobId, job.letter.cause] : [job.recordId];
  const notes = "offset" in job ? [job.jobId, job.error, job.worker] : [];
  return [...names, ...notes, ...parts].some((part = "") =>
    part.toLowerCase().includes(text.toLowerCase()),
  );
}

/** A list has this many bytes of each key and value. */
export const LISTED_BYTES = 256;

/** Whether a list has only the start of the job's key or value. */
export const isPartial = (job: Job): boolean =>
  !("letter" in job) &&
  ((job.value?.length ?? 0) < job.valueBytes || job.key?.length === LISTED_BYTES);

export async function readPage<J>(
  source: JobSource<J>,
  after: J | undefined,
  matches: (job: J) => boolean,
): Promise<JobPage<J>> {
  const jobs: J[] = [];
  let last = after;
  for (let searched = 0; searched < SEARCHED_JOBS_MAX; ) {
    const limit =
      searched === 0 ? PAGE_JOBS + 1 : Math.min(STEP_JOBS, SEARCHED_JOBS_MAX - searched);
    const step = await source(last, limit);
    jobs.push(...step.filter(matches));
    if (jobs.length > PAGE_JOBS) {
      return { jobs: jobs.slice(0, PAGE_JOBS), next: jobs[PAGE_JOBS - 1] };
    }
    if (step.length < limit) {
      return { jobs, next: undefined };
    }
    searched += limit;
    last = step.at(-1);
  }
  return { jobs, next: last };
}

/**
 * Reads the whole list, and returns its first `most` matches.
 * @param goesOn gets the number of jobs read so far, and ends the search by returning false
 */
export async function readMatches<J>(
  source: JobSource<J>,
  { matches, most }: { readonly matches: (job: J) => boolean; readonly most: number },
  goesOn: (searched: number) => boolean,
): Promise<J[]> {
  const jobs: J[] = [];
  let last: J | undefined;
  for (let searched = 0; jobs.length < most && goesOn(searched); searched += STEP_JOBS) {
    const step = await source(last, STEP_JOBS);
    jobs.push(...step.filter(matches));
    if (step.length < STEP_JOBS) {
      break;
    }
    last = step.at(-1);
  }
  return jobs.slice(0, most);
}
