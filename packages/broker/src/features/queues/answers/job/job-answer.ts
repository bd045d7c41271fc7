// Tells what has become of a job. The leader of its partition decides that. A result counts only for a
// job that was neither removed nor has failed. Where the leader has forgotten the job, its result or its
// dead letter still shows how it ended.
//
// Invariants, each with the fault that it guards against:
//   1. A response never has a result beside a failed, removed or delayed job. A waiting client would
//      otherwise get a success for it. `endOf` in check-wait.ts asserts it.
//   2. A job's state is read before its result, because a worker stores the result first. In the other
//      order, a job that ends in between would seem to be done without a result.

import { partitionsAddedAtMs, readOnlyReason } from "@millrace/controller";
import type { ResponseOf } from "@millrace/protocol";
import { delayedIdOf, jobIdAt, resultsTopicOf } from "@millrace/protocol";
import { topicResource } from "../../../../requests/authorization.js";
import { within } from "../../../../util/within.js";
import { inState } from "../leader/queue-jobs.js";
import {
  carriedName,
  FAILED,
  type FoundJob,
  hasFailed,
  inTurnOrder,
  isUnfinished,
  lastOfEachPartition,
  lastToEnd,
  ownsName,
  placedLast,
  placeOf,
  type RecordPlace,
} from "./job-rules.js";
import { hasAny, type IdQuery, type JobsOfId, jobsOfId } from "./jobs-of-id.js";
import { isLastOutcome } from "./open-letters.js";
import type { JobPlace, QueueReader } from "./queue-reader.js";
import {
  findLetter,
  findResult,
  type ResultEntries,
  recordOfLastResult,
  resultsTopic,
  type StoredResult,
} from "./side-records.js";

export type FindJobResponse = ResponseOf<"findJob">;

interface LookupOptions {
  readonly wantsNewest: boolean;
  readonly withResult: boolean;
}

/** A job can be watched and removed while its topic of results is unavailable. */
const RESULT_LOOKUP_TIMEOUT_MS = 1_000;

const unknown = { record: null, job: null, delayed: null, removedAt: null, result: null };
export const noContent = { recordId: null, key: null, value: null, valueBytes: 0 };

const generatedId = ({ topicName }: QueueReader, record: RecordPlace): string =>
  jobIdAt({ ...record, topic: topicName });

const storedName = (reader: QueueReader, found: FoundJob): string =>
  carriedName(found) ?? generatedId(reader, placeOf(found));

/** Only the cluster that runs a defined queue's jobs finishes them. */
const mayAdopt = ({ broker, isDefined, topic }: QueueReader): boolean =>
  isDefined && readOnlyReason(broker.controller.image, topic.topicId) === undefined;

const demandResults = ({ access, topicName }: QueueReader): void =>
  access.demand([topicResource(resultsTopicOf(topicName))]);

export async function answerForId(
  reader: QueueReader,
  query: IdQuery & LookupOptions,
): Promise<FindJobResponse> {
  let ofId = await jobsOfId(reader, { ...query, takesAnyUnfinished: !query.wantsNewest });
  if (!query.wantsNewest) {
    const jobs = [...ofId.jobs];
    for (const [index, found] of inTurnOrder(jobs)) {
      const current = await adoptResult(reader, found);
      if (isUnfinished(current)) {
        return {
          ...unknown,
          jobId: await idAmong(reader, ofId, current),
          record: placeOf(current),
          job: current.job,
        };
      }
      jobs[index] = current;
    }
    ofId = { ...ofId, jobs };
  }
  if (!hasAny(ofId)) {
    const record = await lastTraceOf(reader, ofId.name, query);
    // A later job with the id may have left no trace, and must not be given the earlier one's outcome.
    ofId = record ? { ...(await jobsOfId(reader, { ...query, isThorough: true })), record } : ofId;
  }
  return await answerForNewest(reader, ofId, query);
}

/** @param jobId the name of the job's result, in case its record is deleted */
export async function answerForPlace(
  reader: QueueReader,
  place: JobPlace,
  { jobId, withResult }: { readonly jobId: string | null; readonly withResult: boolean },
): Promise<FindJobResponse> {
  const placed = await reader.jobAt(place);
  if (placed !== undefined) {
    const found = withResult ? placed : await adoptResult(reader, placed);
    return await complete(
      reader,
      { jobId: jobId ?? (await verifiedId(reader, found)), record: placeOf(found), found },
      withResult,
    );
  }
  const { timestamp } = place;
  return jobId === null || timestamp === null
    ? { ...unknown, jobId: "" }
    : await complete(
        reader,
        { jobId, record: { ...place, timestamp }, found: undefined },
        withResult,
      );
}

export async function answerBefore(
  reader: QueueReader,
  jobId: string,
  place: JobPlace,
): Promise<FindJobResponse> {
  const { jobs } = await jobsOfId(reader, { jobId, isRecordId: true, isThorough: true });
  const found = jobs.find(
    ({ job, partition }) => partition === place.partition && job.offset < place.offset,
  );
  return { ...unknown, jobId, ...(found && { record: placeOf(found), job: found.job }) };
}

/** Resolves to whether a result that has just been stored counts. */
export async function countsAsResult(reader: QueueReader, record: RecordPlace): Promise<boolean> {
  return (await reader.jobAt(record, { hasResult: mayAdopt(reader) }))?.job.state !== FAILED;
}

/**
 * Lets the leader finish a job whose result is stored, and resolves to the job as it is then.
 * With `isStrict`, it fails if the results cannot be read.
 */
export async function adoptResult(
  reader: QueueReader,
  found: FoundJob,
  { isStrict = false }: { readonly isStrict?: boolean } = {},
): Promise<FoundJob> {
  if (!isUnfinished(found) || !mayAdopt(reader) || resultsTopic(reader) === undefined) {
    return found;
  }
  const search = findResult(reader, storedName(reader, found), placeOf(found), false);
  const entries = await (isStrict
    ? search
    : within(reader.broker.runtime.clock, RESULT_LOOKUP_TIMEOUT_MS, search).catch(() => undefined));
  return (entries?.result && (await reader.jobAt(placeOf(found), { hasResult: true }))) ?? found;
}

async function answerForNewest(
  reader: QueueReader,
  ofId: JobsOfId,
  { withResult }: LookupOptions,
): Promise<FindJobResponse> {
  const { delayed, name, removedAt } = ofId;
  if (removedAt !== undefined) {
    return { ...unknown, jobId: name, removedAt };
  }
  const found = await newestOf(reader, ofId.jobs);
  if (delayed !== undefined) {
    const { deliverAt, key, partition, priority, recordId, schedulePartition, sentAt } = delayed;
    const scheduledId = delayedIdOf({ ...delayed, partition: schedulePartition });
    const record = found ? placeOf(found) : null;
    return {
      ...unknown,
      jobId: recordId || name,
      record,
      delayed: {
        partition,
        deliverAt,
        recordId,
        scheduledId,
        priority,
        key: key ?? undefined,
        sentAt,
      },
      delayedValue: ofId.delayedValue,
    };
  }
  if (found !== undefined) {
    return await complete(
      reader,
      { jobId: await idAmong(reader, ofId, found), record: placeOf(found), found },
      withResult,
    );
  }
  return ofId.record === undefined
    ? { ...unknown, jobId: name }
    : await answerForPlace(reader, ofId.record, { jobId: name, withResult });
}

async function newestOf(
  reader: QueueReader,
  jobs: readonly FoundJob[],
): Promise<FoundJob | undefined> {
  const last = jobs.length > 1 ? lastOfEachPartition(jobs) : jobs;
  if (last.length <= 1) {
    return last[0];
  }
  const { partitions, topicId } = reader.topic;
  const hasGrown = partitionsAddedAtMs(reader.broker.controller.image, topicId) !== undefined;
  // A replay may return to the partition of its original.
  const isPlacedByKey = hasGrown && !last.some(({ isCopy }) => isCopy);
  const placed = isPlacedByKey ? placedLast(last, partitions.length) : undefined;
  if (placed !== undefined) {
    return placed;
  }
  const candidates = last.map(async (found) => {
    const { endOffset } = reader.isDefined
      ? await findResult(reader, storedName(reader, found), placeOf(found), false)
      : {};
    return { found, endOffset };
  });
  return lastToEnd(await Promise.all(candidates));
}

/** Resolves to a record of the name that only a result or a dead letter still tells of. */
async function lastTraceOf(
  reader: QueueReader,
  name: string,
  { withResult }: LookupOptions,
): Promise<RecordPlace | undefined> {
  if (withResult) {
    demandResults(reader);
  }
  // A failure leaves a note among the results too, so that log has the last end of either kind.
  const ofResult = withResult ? await recordOfLastResult(reader, name) : undefined;
  return ofResult ?? (await findLetter(reader, name))?.record;
}

/** A job that was found by its name has been checked already. */
const idAmong = (
  reader: QueueReader,
  { record }: JobsOfId,
  found: FoundJob,
): Promise<string> | string =>
  record === undefined ? storedName(reader, found) : verifiedId(reader, found);

/** Resolves to the name in the record's headers if the job has a right to it, and else to its generated id. */
export async function verifiedId(reader: QueueReader, found: FoundJob): Promise<string> {
  const name = carriedName(found);
  if (name === undefined || ownsName(found, name)) {
    return storedName(reader, found);
  }
  const { jobs } = await jobsOfId(reader, {
    jobId: name,
    isRecordId: found.job.recordId !== null,
    isThorough: true,
  });
  const isRightful = jobs.some(
    ({ job, partition }) => partition === found.partition && job.offset === found.job.offset,
  );
  return isRightful ? name : generatedId(reader, placeOf(found));
}

interface KnownJob {
  readonly jobId: string;
  readonly record: RecordPlace;
  /** Undefined if the record is deleted. */
  readonly found: FoundJob | undefined;
}

/** Adds the result or the error. The state was read before, because a worker stores the result first. */
async function complete(
  reader: QueueReader,
  known: KnownJob,
  withResult: boolean,
): Promise<FindJobResponse> {
  const { jobId, record } = known;
  let { found } = known;
  let entries: ResultEntries = {};
  if (withResult) {
    demandResults(reader);
    entries = await findResult(reader, found ? storedName(reader, found) : jobId, record, true);
  }
  const { error, result = null } = entries;
  if (result !== null && found !== undefined && isUnfinished(found)) {
    found = await reader.jobAt(record, { hasResult: mayAdopt(reader) });
  }
  const stored = { result, run: result?.run };
  if (found === undefined || found.isForgotten) {
    return { ...unknown, jobId, record, ...stored, job: await forgottenJob(reader, known, result) };
  }
  const job = hasFailed(found) ? await withError(reader, found, error) : found.job;
  return { ...unknown, jobId, record, job, ...(job.state !== FAILED && stored) };
}

async function withError(
  reader: QueueReader,
  found: FoundJob,
  noted: string | undefined,
): Promise<FoundJob["job"]> {
  const search = findLetter(reader, placeOf(found));
  // With the worker's note, only the time is missing, so the answer does not depend on the letters.
  const letter = await (noted === undefined
    ? search
    : within(reader.broker.runtime.clock, RESULT_LOOKUP_TIMEOUT_MS, search).catch(() => undefined));
  return { ...found.job, error: noted ?? letter?.job.error, failedAt: letter?.job.failedAt };
}

async function forgottenJob(
  reader: QueueReader,
  { found, jobId, record }: KnownJob,
  result: StoredResult | null,
): Promise<FindJobResponse["job"]> {
  if (result !== null) {
    return {
      ...inState("done", null),
      ...noContent,
      offset: record.offset,
      timestamp: record.timestamp,
    };
  }
  const letter = await findLetter(reader, record);
  const job = {
    hasRecord: found !== undefined,
    isGeneratedId: jobId === generatedId(reader, record),
  };
  return letter && (await isLastOutcome(reader, letter, job)) ? letter.job : null;
}
