// The rule that says whether a failed job is superseded. To run such a job would put old data over new.
//
// - A job is superseded if a newer job of its id is done or unfinished. One whose outcome is no longer
//   known counts as done, and so does one that has a result.
// - Of an id's unique and debounced jobs, only the newest failure runs, and never beside another job of the id.
// - A successor is the id's next job, and no newer version. It supersedes no job, and holds up no retry.
// - If the log has lost a job's record, timestamps tell which jobs are newer, and the history has a gap.
// - A letter can outlive the records of newer jobs. Its job may then be superseded, so it stays failed too.
// - A stored judgement counts once the history has a gap. Until then the newer job may still fail or be removed.

import { followedJobIn, isMillraceError, parseDelayedJobId } from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import { answerForId, answerForPlace, type FindJobResponse } from "../answers/job/job-answer.js";
import { DONE, FAILED } from "../answers/job/job-rules.js";
import type { QueueReader } from "../answers/job/queue-reader.js";
import { jobsWithResult } from "../answers/job/side-records.js";
import { type AgedJob, JobHistory, type JobPlace, placeName } from "./job-history.js";
import type { LetterTopic, StoredLetter } from "./letter-topic.js";

/**
 * - `"done"`, `"unfinished"`, `"failed"`: the state of the newer job that supersedes this one.
 * - `"busy"`: an older job of the id is unfinished.
 * - `"retried"`: the job was sent again, by a request that did not get to finish its letter.
 * - `"outlived"`: later records are deleted or lost, and one may have been a newer job of the id.
 */
type Standing = "done" | "unfinished" | "failed" | "busy" | "retried" | "outlived" | "due";

/** A job with an open letter. */
export interface Failure extends AgedJob {
  readonly letter: StoredLetter;
  readonly hasOwnId: boolean;
  jobId: string;
  standing: Standing;
}

/** The ids that are examined at once. */
const CONCURRENCY = 32;

function byAge(one: JobPlace, other: JobPlace): number {
  if (one.partition !== other.partition || (one.isLost && other.isLost)) {
    return one.timestamp - other.timestamp;
  }
  if (other.isLost) {
    return -byAge(other, one);
  }
  if (one.isLost) {
    return other.offset >= one.offset || other.timestamp >= one.timestamp ? -1 : 1;
  }
  return one.offset - other.offset;
}

export const oldestJobFirst = (one: AgedJob, other: AgedJob): number =>
  byAge(one.first, other.first) || byAge(one.place, other.place);

export const isSuperseded = ({ standing }: Failure): boolean =>
  standing === "done" || standing === "unfinished" || standing === "failed";

/** A deleted group knows no outcome. */
function unknownIfGone(error: unknown): FindJobResponse {
  if (!isMillraceError(error) || error.code !== "GROUP_ID_NOT_FOUND") {
    throw error;
  }
  return { jobId: "", record: null, job: null, delayed: null, removedAt: null, result: null };
}

const jobAt = ({ reader }: JobHistory, place: JobPlace): Promise<FindJobResponse> =>
  answerForPlace(reader, place, { jobId: null, withResult: false }).catch(unknownIfGone);

function supersede(failures: readonly Failure[], newer: JobPlace, standing: Standing): void {
  for (const failure of failures) {
    if (failure.standing !== "retried" && failure.standing !== "done") {
      failure.standing = byAge(failure.first, newer) < 0 ? standing : failure.standing;
    }
  }
}

/** Leaves out the jobs that have only copied the id, as from forwarded headers. Each has a generated id instead. */
async function rightfulAmong(
  history: JobHistory,
  jobId: string,
  all: readonly Failure[],
): Promise<Failure[]> {
  // A retry is a copy too, and keeps its id even after retention has deleted its original.
  const firsts = history.recordsOf(jobId).filter(({ replayOf }) => replayOf === undefined);
  // The copy of a delayed job's token has no mark.
  const isSharedToken = firsts.length > 1 && parseDelayedJobId(jobId) !== undefined;
  const copies = firsts.filter(({ isCopy }) => isCopy || isSharedToken);
  const places = new Set(copies.map(({ place }) => placeName(place)));
  for (const failure of all.filter(({ place }) => !place.isLost && places.has(placeName(place)))) {
    failure.jobId = (await jobAt(history, failure.place)).jobId || jobId;
  }
  return all.filter((failure) => failure.jobId === jobId);
}

/** Notes what the id's records say about the failed jobs themselves, and returns the records of other jobs. */
function othersAmong(history: JobHistory, jobId: string, failures: readonly Failure[]): AgedJob[] {
  const kept = failures.filter(({ place }) => !place.isLost);
  const failed = new Map(kept.map((it) => [placeName(it.place), it]));
  const others: AgedJob[] = [];
  for (const record of history.recordsOf(jobId)) {
    const own = failed.get(placeName(record.place));
    const retried = record.replayOf === undefined ? undefined : failed.get(record.replayOf);
    if (own === undefined && !record.isSuccessor) {
      others.push(record);
    } else if (own !== undefined && byAge(record.first, own.first) < 0) {
      own.first = record.first;
    }
    if (retried !== undefined) {
      retried.standing = "retried";
    }
  }
  return others;
}

async function weighRecords(
  history: JobHistory,
  jobId: string,
  failures: Failure[],
): Promise<void> {
  const others = othersAmong(history, jobId, failures);
  const oldest = failures.sort(oldestJobFirst).find(({ standing }) => standing !== "retried");
  const newer = others.filter((it) => oldest !== undefined && byAge(oldest.first, it.first) < 0);
  for (const record of newer.sort(oldestJobFirst).reverse()) {
    const { job, jobId: ownId } = await jobAt(history, record.place);
    const { state = DONE } = job ?? {};
    // A record that has only copied the id is a job of another id.
    if ((ownId || jobId) === jobId && state !== FAILED) {
      supersede(failures, record.first, state === DONE ? "done" : "unfinished");
      if (state === DONE) {
        return;
      }
    }
  }
}

async function weighGaps(
  topic: LetterTopic,
  history: JobHistory,
  failures: readonly Failure[],
): Promise<void> {
  const doubtful: Failure[] = [];
  for (const failure of failures.filter(
    ({ standing }) => standing !== "done" && standing !== "retried",
  )) {
    if (await history.hasGapAfter(failure.first)) {
      doubtful.push(failure);
      if (await topic.wasSuperseded(failure.letter)) {
        failure.standing = "done";
      } else if (failure.standing === "due") {
        failure.standing = "outlived";
      }
    }
  }
  const results = doubtful[0] ? await jobsWithResult(history.reader, doubtful[0].jobId) : [];
  for (const first of results) {
    supersede(doubtful, first, "done");
  }
}

async function weighReplacements(history: JobHistory, failures: readonly Failure[]): Promise<void> {
  const replacements = failures.filter(({ letter }) => letter.isReplacement);
  const newestAt = replacements.findLastIndex(
    ({ letter }) => followedJobIn(letter.headers, history.reader.topicName) === undefined,
  );
  for (const failure of replacements
    .splice(0, newestAt)
    .filter((it) => it.standing === "due" || it.standing === "outlived")) {
    failure.standing = "failed";
  }
  const due = replacements.filter(({ standing }) => standing === "due");
  if (due[0] !== undefined && (await isBusy(history, due[0].jobId, failures))) {
    for (const failure of due) {
      failure.standing = "busy";
    }
  }
}

/** Resolves to whether the id has an unfinished job, other than a successor. */
async function isBusy(
  history: JobHistory,
  jobId: string,
  failures: readonly Failure[],
): Promise<boolean> {
  const query = { jobId, wantsNewest: false, withResult: false };
  const { delayed, job, record } = await answerForId(history.reader, query).catch(unknownIfGone);
  // A worker writes the letter before it gives its job up.
  const harmless = [...failures, ...history.recordsOf(jobId).filter((it) => it.isSuccessor)];
  const isHarmless = harmless.some(
    ({ place }) => !place.isLost && record && placeName(place) === placeName(record),
  );
  return (
    (delayed !== null && history.delayed.get(jobId) !== true) ||
    (job !== null && job.state < DONE && !isHarmless)
  );
}

/** Gives each failure of one queue its standing. Resolves to the ends of the partitions, as far as it has seen them. */
export async function judgeFailures(
  topic: LetterTopic,
  reader: QueueReader,
  all: readonly Failure[],
): Promise<number[]> {
  const byId = Map.groupBy(all, ({ jobId }) => jobId);
  const history = await JobHistory.of(reader, byId);
  const { delayed, isWhole } = history;
  const isPlain = (jobId: string, jobs: readonly Failure[]): boolean =>
    isWhole &&
    jobs.length === 1 &&
    !jobs[0]?.first.isLost &&
    !delayed.has(jobId) &&
    history.recordsOf(jobId).length === 0;
  const judge = async ([jobId, jobs]: [string, Failure[]]): Promise<void> => {
    const failures = await rightfulAmong(history, jobId, jobs);
    for (const failure of delayed.get(jobId) === false ? failures : []) {
      failure.standing = "unfinished";
    }
    await weighRecords(history, jobId, failures);
    if (failures[0]?.hasOwnId) {
      await weighGaps(topic, history, failures);
      await weighReplacements(history, failures);
    }
    await topic.steps.next();
  };
  await inParallel(
    [...byId].filter(([jobId, jobs]) => !isPlain(jobId, jobs)),
    judge,
    CONCURRENCY,
  );
  await topic.noteSuperseded(all.filter(isSuperseded).map(({ letter }) => letter));
  return history.ends;
}
