// Checks once whether a job that a client waits for has ended, and how.

import { mirroredTopics, readOnlyReason } from "@millrace/controller";
import { jobIdAt, MillraceError, type ResponseOf } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { noError } from "../../../../util/wire-error.js";
import {
  answerForId,
  answerForPlace,
  countsAsResult,
  type FindJobResponse,
} from "../job/job-answer.js";
import { DONE, FAILED, type RecordPlace } from "../job/job-rules.js";
import type { QueueReader } from "../job/queue-reader.js";
import { resultsTopic } from "../job/side-records.js";
import { catchUp, delayLogTopic } from "../peers/peer-requests.js";
import type { FeedResult } from "./result-feed.js";

export type WaitEnd = Omit<ResponseOf<"awaitJobs">["ended"][number], "waitId">;

/** A wait outlasts a switch-over by this time, in which a reversed mirror may bring its result back. */
export const SWITCH_OVER_MS = 30_000;

/** The fields of `jobWait`, and what only this broker knows. */
export interface AwaitedJob {
  jobId: string;
  record: RecordPlace | null;
  /** While the job is delayed: the record of an earlier job with its id, or "" if there is none. */
  previous: string | null;
  /** A search has found no result, so the next one in the feed is the job's first. */
  isSearched: boolean;
  /** A result that the feed has shown since the last check. It can save the check a search. */
  feedResult: FeedResult | undefined;
  /** Since when a mirror's copy has shown the job as ended, or not at all, without a result. */
  resultMissingSinceMs: number | undefined;
}

const waitEnd = (end: WaitEnd["end"], value: Uint8Array | null = null): WaitEnd => ({
  end,
  value,
  ...noError,
});

const recordNameOf = ({ topicName: topic }: QueueReader, record: RecordPlace | null): string =>
  record === null ? "" : jobIdAt({ ...record, topic });

/** Returns why no job of the queue ends here any more, if another cluster has taken it over. */
export function switchOverError({ broker, topicName }: QueueReader): MillraceError | undefined {
  const { image } = broker.controller;
  const topicId = image.topicsByName.get(topicName)?.topicId ?? "";
  return mirroredTopics(image).get(topicId)?.phase === "blocked"
    ? new MillraceError(
        "POLICY_VIOLATION",
        `a switch-over has moved queue ${topicName} to another cluster; ask for the result there`,
      )
    : undefined;
}

/** Resolves to undefined while the job is unfinished. Updates `wait`. */
export async function checkWait(
  reader: QueueReader,
  wait: AwaitedJob,
): Promise<WaitEnd | undefined> {
  const { feedResult, isSearched, record } = wait;
  wait.feedResult = undefined;
  wait.isSearched = false;
  const isOwn =
    isSearched && record !== null && feedResult?.recordName === recordNameOf(reader, record);
  if (isOwn && (await countsAsResult(reader, record))) {
    return waitEnd("result", feedResult.value);
  }
  const answer = await currentAnswer(reader, wait);
  const recordName = recordNameOf(reader, answer.record);
  wait.jobId = answer.jobId;
  if (answer.delayed !== null) {
    wait.previous = recordName;
    wait.resultMissingSinceMs = undefined;
    return undefined;
  }
  // The delayed job has left no trace. An earlier job's outcome is not its own.
  const isGone =
    record === null &&
    wait.previous !== null &&
    answer.removedAt === null &&
    (recordName === wait.previous || recordName === "");
  if (isGone) {
    return unlessCopying(reader, wait, waitEnd("gone"));
  }
  const end = endOf(answer);
  wait.record = answer.record;
  wait.isSearched = true;
  if (end === undefined) {
    wait.resultMissingSinceMs = undefined;
  }
  return end?.end === "done" || end?.end === "unknown" ? unlessCopying(reader, wait, end) : end;
}

function endOf({ delayed, job, removedAt, result }: FindJobResponse): WaitEnd | undefined {
  if (result !== null) {
    const mayHaveResult = delayed === null && removedAt === null && job?.state !== FAILED;
    assertInvariant(mayHaveResult, "a failed, removed or delayed job has no result", job?.state);
    return waitEnd("result", result.value);
  }
  if (removedAt !== null || job?.isRemoved === true) {
    return waitEnd("removed");
  }
  if (job === null) {
    return delayed === null ? waitEnd("unknown") : undefined;
  }
  if (job.state < DONE) {
    return undefined;
  }
  return job.state === DONE
    ? waitEnd("done")
    : { ...waitEnd("failed"), errorMessage: job.error ?? null };
}

/** A mirror copies a job, its state and its result at different moments, so a missing one may still come. */
function unlessCopying(reader: QueueReader, wait: AwaitedJob, end: WaitEnd): WaitEnd | undefined {
  const { controller, runtime } = reader.broker;
  if (readOnlyReason(controller.image, reader.topic.topicId) === undefined) {
    return end;
  }
  const nowMs = runtime.clock.monotonicMs();
  wait.resultMissingSinceMs ??= nowMs;
  const isOver =
    nowMs >= wait.resultMissingSinceMs + SWITCH_OVER_MS && switchOverError(reader) === undefined;
  return isOver ? end : undefined;
}

/** Returns a text that changes when one of the queue's topics gets another partition or leader. */
const leaderEpochsOf = (reader: QueueReader): string =>
  [reader.topic, resultsTopic(reader), delayLogTopic(reader.broker)]
    .map((topic) =>
      topic?.partitions.reduce((text, it) => `${text} ${it.leaderEpoch}`, topic.topicId),
    )
    .join();

/** An answer that ends the wait must not rest on outdated metadata, which may lack the job's partition. */
async function currentAnswer(
  reader: QueueReader,
  { jobId, record }: AwaitedJob,
): Promise<FindJobResponse> {
  const look = (): Promise<FindJobResponse> =>
    record === null
      ? answerForId(reader, { jobId, wantsNewest: true, withResult: true })
      : answerForPlace(reader, record, { jobId, withResult: true });
  const before = leaderEpochsOf(reader);
  const answer = await look();
  if (endOf(answer) === undefined || (record !== null && answer.result !== null)) {
    return answer;
  }
  await catchUp(reader.broker);
  return leaderEpochsOf(reader) === before ? answer : await look();
}
