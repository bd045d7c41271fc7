// The rule that says whether a failed job is superseded. To run such a job would put old data over new.
//
// - A job is superseded if a newer job of its id is done or unfinished. One whose outcome is no longer
//   known counts as done, and so does one that has a result.
// - Of an id's unique and debounced jobs, only the newest failure runs, and never beside another job of the id.
// - If the log has lost a job's record, timestamps tell which jobs are newer, and the history has a gap.
// - A letter can outlive the records of newer jobs. Its job may then be superseded, so it stays failed too.
// - A stored verdict counts once the history has a gap. Until then the newer job may still fail or be removed.

import { byAge, type JobPlace, placeName } from "../job-age.js";
import { type AgedJob, findLost, forEachId, QueueHistory, type QueueSource } from "./later-jobs.js";

/**
 * - `"done"`, `"unfinished"`, `"failed"`: the state of the newer job that supersedes this one.
 * - `"busy"`: an older job of the id is unfinished.
 * - `"retried"`: the job was sent again, by a program that did not get to finish its letter.
 * - `"outlived"`: later records of its partition are deleted, and one may have been a newer job of the id.
 * - `"unproven"`: it runs, but a newer job may be hidden, lost, or deleted from another partition.
 */
export type Verdict =
  | "done"
  | "unfinished"
  | "failed"
  | "busy"
  | "retried"
  | "outlived"
  | "unproven"
  | "due";

/** A job with an open letter. */
export interface Failure extends AgedJob {
  first: JobPlace;
  verdict: Verdict;
  readonly jobId: string;
  /** Only an id that a sender has chosen can have several jobs. */
  readonly hasOwnId: boolean;
  /** The job is unique or debounced. */
  readonly isReplacement: boolean;
  /** Resolves to whether an earlier call has found it superseded. */
  readonly wasSuperseded: () => Promise<boolean>;
}

const ENDED = ["done", "failed", "removed", "unknown"];

export const isSuperseded = ({ verdict }: Failure): boolean =>
  verdict === "done" || verdict === "unfinished" || verdict === "failed";

export const oldestJobFirst = (one: AgedJob, other: AgedJob): number =>
  byAge(one.first, other.first) || byAge(one, other);

const wouldRun = ({ verdict }: Failure): boolean => verdict === "due" || verdict === "unproven";

function supersede(failures: readonly Failure[], newer: JobPlace, verdict: Verdict): void {
  for (const failure of failures) {
    if (failure.verdict !== "retried" && failure.verdict !== "done") {
      failure.verdict = byAge(failure.first, newer) < 0 ? verdict : failure.verdict;
    }
  }
}

async function weighRecords(history: QueueHistory, failures: Failure[]): Promise<void> {
  const [{ first, jobId }] = failures as [Failure];
  const failed = new Map(failures.filter((it) => !it.isLost).map((it) => [placeName(it), it]));
  const others: AgedJob[] = [];
  for (const record of await history.recordsOf(jobId, first)) {
    const own = failed.get(placeName(record));
    const retried = record.replayOf === undefined ? undefined : failed.get(record.replayOf);
    if (own === undefined) {
      others.push(record);
    } else if (byAge(record.first, own.first) < 0) {
      own.first = record.first;
    }
    if (retried !== undefined) {
      retried.verdict = "retried";
    }
  }
  const oldest = failures.sort(oldestJobFirst).find(({ verdict }) => verdict !== "retried");
  const newer = others.filter((it) => oldest !== undefined && byAge(oldest.first, it.first) < 0);
  for (const record of newer.sort(oldestJobFirst).reverse()) {
    const { state, jobId: ownId = jobId } = (await history.find(record)) ?? {};
    // A refused look-up proves nothing. A record that has only copied the id is a job of another id.
    if (state !== undefined && ownId === jobId && state !== "failed" && state !== "removed") {
      supersede(failures, record.first, ENDED.includes(state) ? "done" : "unfinished");
      if (ENDED.includes(state)) {
        return;
      }
    }
  }
}

async function weighGaps(history: QueueHistory, failures: readonly Failure[]): Promise<void> {
  const doubtful: Failure[] = [];
  for (const failure of failures.filter(({ verdict }) => !["done", "retried"].includes(verdict))) {
    if (await history.hasGapAfter(failure.first)) {
      doubtful.push(failure);
      failure.verdict = (await failure.wasSuperseded()) ? "done" : failure.verdict;
      if (wouldRun(failure)) {
        failure.verdict = (await history.hasDeletedAfter(failure.first)) ? "outlived" : "unproven";
      }
    }
  }
  const results = doubtful[0] === undefined ? [] : await history.resultsOf(doubtful[0].jobId);
  const newest = results.sort(oldestJobFirst).at(-1);
  if (newest !== undefined) {
    supersede(doubtful, newest.first, "done");
  }
}

async function weighReplacements(
  history: QueueHistory,
  failures: readonly Failure[],
): Promise<void> {
  const replacements = failures.filter(({ isReplacement }) => isReplacement);
  const newest = replacements.pop();
  for (const failure of replacements.filter((it) => wouldRun(it) || it.verdict === "outlived")) {
    failure.verdict = "failed";
  }
  if (newest !== undefined && wouldRun(newest)) {
    const job = await history.find({ jobId: newest.jobId });
    // A worker writes the letter before it gives its job up.
    const isOwn = failures.some(
      (it) => !it.isLost && it.partition === job?.partition && it.offset === job.offset,
    );
    if (job === undefined) {
      newest.verdict = "unproven";
    } else if (!ENDED.includes(job.state) && !isOwn) {
      newest.verdict = "busy";
    }
  }
}

async function judgeId(history: QueueHistory, all: readonly Failure[]): Promise<void> {
  const failures: Failure[] = [];
  for (const failure of all) {
    // Such a job has an id of its own, so it stays due, and supersedes no other.
    if (!(await history.hasCopiedId(failure.jobId, failure))) {
      failures.push(failure);
    }
  }
  if (failures.length === 0) {
    return;
  }
  const [{ hasOwnId, jobId }] = failures as [Failure];
  if (history.isDelayed(jobId)) {
    for (const failure of failures) {
      failure.verdict = "unfinished";
    }
  }
  await weighRecords(history, failures);
  if (hasOwnId) {
    await weighGaps(history, failures);
    await weighReplacements(history, failures);
  }
}

/**
 * Gives each failure its verdict, and sorts those of each id by their age.
 * @returns the history on which the verdicts rest
 */
export async function judgeFailures(
  queue: QueueSource,
  byId: ReadonlyMap<string, Failure[]>,
): Promise<QueueHistory> {
  const reusable = [...byId.values()].flat().filter(({ hasOwnId }) => hasOwnId);
  await findLost(
    queue,
    reusable.flatMap((failure) => [failure, failure.first]),
  );
  const oldest = new Map<string, JobPlace>();
  for (const [jobId, failures] of byId) {
    oldest.set(jobId, (failures.sort(oldestJobFirst)[0] as Failure).first);
  }
  const history = await QueueHistory.of(queue, oldest);
  await forEachId(byId.values(), (failures) => judgeId(history, failures));
  return history;
}
