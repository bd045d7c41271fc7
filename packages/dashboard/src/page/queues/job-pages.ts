// Turns a list that the brokers give in steps into pages of the jobs that match a search.

import type { DecodedPart } from "@millrace/client-schemas";
import type { QueueJob, ScheduledRecord } from "millrace";
import type { ListPosition } from "../data/queues.js";
import { folded, hasWord } from "../records/search.js";

export type DelayedJob = ScheduledRecord & { readonly state: "delayed"; readonly jobId: string };
export type StoredJob = QueueJob & { readonly position?: ListPosition };
export type Job = StoredJob | DelayedJob;

export interface JobSource<J> {
  /** Returns up to `limit` jobs behind `after`; fewer only at the end of the list. */
  list(
    after: J | undefined,
    options: { limit: number; withValue: boolean; signal: AbortSignal },
  ): Promise<readonly J[]>;
  /** Reads the whole key and value of a listed job, as far as the brokers give them. */
  complete(job: J): Promise<J>;
  /** Decodes a key and a value that have a registered schema. */
  decode(job: J): Promise<readonly DecodedPart[]>;
  /** Default: all listed jobs belong to the view. */
  readonly includes?: (job: J) => boolean;
}

/** All its parts must fit a job. */
export interface JobFilter {
  /** It occurs in the job's id, key, error, waits or value. */
  readonly text: string;
  /** Exactly the job's key. */
  readonly key?: Uint8Array | undefined;
  /** Exactly the name of one of the job's waits. */
  readonly wait?: string | undefined;
}

export const isFiltering = ({ key, text, wait }: JobFilter): boolean =>
  text !== "" || (key ?? wait) !== undefined;

export interface Matches<J> {
  readonly jobs: readonly J[];
  /** The jobs that could not be read whole, and may match in the rest. */
  readonly unsure: readonly J[];
  readonly searched: number;
}

export const PAGE_JOBS = 25;
const STEP_JOBS = 500;
/** A list has this many bytes of each key and value, unless it asks for whole values. */
const LISTED_BYTES = 256;

const decoder = new TextDecoder();

const waitNames = (job: Job): string[] =>
  job.state === "delayed" ? [] : (job.waitingFor?.map(({ name }) => name) ?? []);

/** A listed key may be cut, so a chosen one is shorter than `LISTED_BYTES`. */
const fits = (job: Job, { key, wait }: JobFilter): boolean =>
  (key === undefined || (key.length < LISTED_BYTES && job.key?.join() === key.join())) &&
  (wait === undefined || waitNames(job).includes(wait));

function hasText(job: Job, text: string): boolean {
  const parts = [job.key, job.value].map((bytes) => (bytes === null ? "" : decoder.decode(bytes)));
  const notes = job.state === "delayed" ? [] : [job.error, job.worker, ...waitNames(job)];
  return [job.jobId, job.recordId, ...notes, ...parts].some((part = "") =>
    hasWord(part, folded(text)),
  );
}

const hasJson = (parts: readonly DecodedPart[], text: string): boolean =>
  parts.some((part) => "json" in part && hasWord(part.json, folded(text)));

const isPartial = (job: Job): boolean =>
  (job.value?.length ?? 0) < job.valueBytes || job.key?.length === LISTED_BYTES;

/** A match keeps no more than a list shows, because a search may have many. */
const abridged = <J extends Job>(job: J): J => ({
  ...job,
  value: job.value?.slice(0, LISTED_BYTES) ?? null,
});

async function judge<J extends Job>(
  source: JobSource<J>,
  listed: J,
  text: string,
): Promise<{ job: J; list: "jobs" | "unsure" | undefined }> {
  const job = isPartial(listed) && !hasText(listed, text) ? await source.complete(listed) : listed;
  if (hasText(job, text)) {
    return { job, list: "jobs" };
  }
  const parts = await source.decode(job);
  if (hasJson(parts, text)) {
    return { job, list: "jobs" };
  }
  const isUnsure = isPartial(job) || parts.some((part) => "problem" in part);
  return { job, list: isUnsure ? "unsure" : undefined };
}

interface Search<J> extends JobFilter {
  readonly after?: J | undefined;
  readonly most: number;
  readonly signal: AbortSignal;
  readonly onProgress?: (matches: Matches<J>) => void;
}

/** Reads on until it has `most` matches, or the list ends. */
export async function readMatches<J extends Job>(
  source: JobSource<J>,
  { after, most, onProgress, signal, ...filter }: Search<J>,
): Promise<Matches<J>> {
  const { text } = filter;
  const found = { jobs: [] as J[], unsure: [] as J[], searched: 0 };
  let last = after;
  for (let limit = Math.min(most, STEP_JOBS); ; limit = STEP_JOBS) {
    const step = await source.list(last, { limit, withValue: text !== "", signal });
    for (const listed of step.filter(source.includes ?? (() => true))) {
      signal.throwIfAborted();
      const { job = listed, list } = fits(listed, filter) ? await judge(source, listed, text) : {};
      if (list !== undefined) {
        found[list].push(abridged(job));
      }
      found.searched += 1;
      if (found.jobs.length === most) {
        return found;
      }
    }
    if (step.length < limit) {
      return found;
    }
    last = step.at(-1);
    onProgress?.({ ...found, jobs: [...found.jobs] });
  }
}
