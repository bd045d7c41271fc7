// The rules that decide which records are the jobs of an id, and which job is the newest. They are pure.

import { textBytes } from "@millrace/client-core";
import {
  JOB_PREVIEW_BYTES,
  jobStates,
  type Offset,
  partitionForKey,
  type ResponseOf,
} from "@millrace/protocol";
import type { LeaderJob } from "../leader/read-jobs.js";

export interface FoundJob extends LeaderJob {
  readonly partition: number;
}

export type RecordPlace = NonNullable<ResponseOf<"findJob">["record"]>;

export const DONE = jobStates.indexOf("done");
export const FAILED = jobStates.indexOf("failed");

export const isUnfinished = ({ job }: LeaderJob): boolean => job.state < DONE;

export const hasFailed = ({ job }: LeaderJob): boolean =>
  job.state === FAILED && job.isRemoved !== true;

export function placeOf({ job, partition }: Pick<FoundJob, "job" | "partition">): RecordPlace {
  return { partition, offset: job.offset, timestamp: job.timestamp };
}

/** Returns the name in the record's headers, under which its result and its dead letter are stored. */
export const carriedName = ({ job }: LeaderJob): string | undefined => job.recordId ?? job.token;

/** Whether a broker has vouched for the name: the topic for a record id, or the delay log for a token. */
export const ownsName = ({ isCopy, isDelivery, job }: LeaderJob, name: string): boolean =>
  !isCopy && (job.recordId === null ? isDelivery : job.recordId === name);

/**
 * Returns the records that are jobs of the name. Any sender can copy a name into its headers, so such a
 * record counts only as a replay: it has the key and the value of one of the name's jobs, or it addresses
 * this group or names a failed record after one of them has failed.
 * @param found newest first within each partition, and with checksums
 * @param isScheduled the name's own job has not reached the topic
 */
export function rightfulJobs(
  found: readonly FoundJob[],
  name: string,
  isScheduled: boolean,
): FoundJob[] {
  const owners = found.filter((it) => ownsName(it, name));
  // The name may come from another topic, be the token of a job with an id, or have lost its own record
  // to retention. The first record that carries it then has it.
  const firstCopies = new Map(found.map((it) => [it.partition, it]));
  const originals = owners.length > 0 || isScheduled ? owners : [...firstCopies.values()];
  const mayHaveLetter = originals.some((it) => hasFailed(it) || it.isForgotten);
  const replays = mayHaveLetter
    ? [...found.filter((it) => it.isReplay && it.replayOf === undefined), ...corrections(found)]
    : [];
  const contents = new Set([...originals, ...replays].map(({ checksum }) => checksum));
  return found.filter(({ checksum }) => contents.has(checksum));
}

/**
 * Returns the first replay of each failed record, and the next one if that has failed too. Any other
 * record with the same mark has it from a handler that forwards its job's headers.
 */
function corrections(found: readonly FoundJob[]): FoundJob[] {
  const last = new Map<string | undefined, FoundJob>();
  const accepted: FoundJob[] = [];
  const marked = found.filter(({ replayOf }) => replayOf !== undefined).reverse();
  for (const replay of marked.sort((one, other) => one.job.timestamp - other.job.timestamp)) {
    const previous = last.get(replay.replayOf);
    if (previous === undefined || hasFailed(previous)) {
      last.set(replay.replayOf, replay);
      accepted.push(replay);
    }
  }
  return accepted;
}

/**
 * Returns the jobs with their indexes, and last the successors that may still wait for an older job.
 * @param jobs newest first within each partition
 */
export function inTurnOrder(jobs: readonly FoundJob[]): [index: number, job: FoundJob][] {
  const waits = ({ isSuccessor, job }: FoundJob): boolean =>
    isSuccessor === true && job.attempts === 0;
  const all = [...jobs.entries()];
  return [...all.filter(([, it]) => !waits(it)), ...all.filter(([, it]) => waits(it)).reverse()];
}

/**
 * Leaves out the successors that never run, because a new version lies between them and the job that they follow.
 * @param jobs newest first within each partition
 */
export function withoutOutdated(jobs: readonly FoundJob[]): FoundJob[] {
  const versions = new Map<number, Offset>();
  const kept = jobs.toReversed().filter(({ followedOffset, isNewVersion, job, partition }) => {
    if (isNewVersion === true) {
      versions.set(partition, job.offset);
    }
    return followedOffset === undefined || followedOffset >= (versions.get(partition) ?? 0);
  });
  return kept.reverse();
}

/** Whether a new version has come after the job, so that a successor which is still delayed never runs. */
export const hasVersionAfter = (jobs: readonly FoundJob[], followed: RecordPlace): boolean =>
  jobs.some(
    ({ isNewVersion, job, partition }) =>
      isNewVersion === true && partition === followed.partition && job.offset > followed.offset,
  );

/**
 * Returns the newest failed job that has not been retried, if only successors and retries have come after it.
 * @param jobs newest first within each partition
 */
export function failedBeforeSuccessors(jobs: readonly FoundJob[]): FoundJob | undefined {
  const retried = new Set(jobs.map(({ replayOf }) => replayOf));
  const found = jobs.find((it) =>
    hasFailed(it)
      ? !retried.has(`${it.partition}@${it.job.offset}`)
      : !(it.isSuccessor || it.isCopy),
  );
  return found && hasFailed(found) ? found : undefined;
}

/** Returns the job with the highest offset of each partition. */
export const lastOfEachPartition = (jobs: readonly FoundJob[]): FoundJob[] => [
  ...new Map(jobs.toReversed().map((it) => [it.partition, it])).values(),
];

/**
 * Returns the job that is in its key's present partition, if all jobs have one key. After partitions
 * were added, the others are from before that. An id stands in for a missing key.
 */
export function placedLast(
  jobs: readonly FoundJob[],
  partitionCount: number,
): FoundJob | undefined {
  const keys = jobs.map(({ job }) => job.key ?? textBytes(job.recordId ?? ""));
  const [key] = keys;
  // A longer key is cut short here.
  const isWhole = key !== undefined && key.length > 0 && key.length < JOB_PREVIEW_BYTES;
  return isWhole && keys.every((other) => other.join() === key.join())
    ? jobs.find(({ partition }) => partition === partitionForKey(key, partitionCount))
    : undefined;
}

export interface CandidateJob {
  readonly found: FoundJob;
  /** The offset of its result, or of the note of its failure, in the topic of results. */
  readonly endOffset: Offset | undefined;
}

/**
 * Chooses among jobs of one id in different partitions, whose offsets cannot be compared. The job that
 * ends last counts. Timestamps decide only where no log shows that.
 */
export function lastToEnd(jobs: readonly CandidateJob[]): FoundJob | undefined {
  const unfinished = jobs.filter(({ found }) => isUnfinished(found));
  const isReplayed = ({ found }: CandidateJob): boolean =>
    hasFailed(found) &&
    !found.isCopy &&
    jobs.some((it) => it.found.isCopy && it.found.checksum === found.checksum);
  const latestEnd = Math.max(...jobs.map(({ endOffset = -1 }) => endOffset));
  const last = jobs.filter(({ endOffset = latestEnd }) => endOffset === latestEnd);
  const candidates = [unfinished, last.filter((it) => !isReplayed(it)), last].find(
    ({ length }) => length > 0,
  );
  return candidates?.toSorted(
    (one, other) => other.found.job.timestamp - one.found.job.timestamp,
  )[0]?.found;
}

/** Whether the job was in its partition when the id's delayed job was removed. */
export function precedesRemoval(
  { job, partition }: FoundJob,
  { removedAt, topicEnds = [] }: Pick<ResponseOf<"findScheduled">, "removedAt" | "topicEnds">,
): boolean {
  // A partition beyond the list was added later.
  const end = topicEnds.length === 0 ? -1 : (topicEnds[partition] ?? 0);
  // Without the leader's word, as in a removal of release 0.6.0, only the times are left.
  return end < 0 ? job.timestamp < removedAt : job.offset < end;
}
