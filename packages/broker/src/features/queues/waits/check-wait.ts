// One look at a job whose result a client waits for.

import { mirroredTopics, readOnlyReason } from "@millrace/controller/internal";
import { MillraceError, type ResponseOf } from "@millrace/protocol";
import { jobIdAt } from "@millrace/protocol/internal";
import { catchUp, scheduleTopic } from "../answers/asking.js";
import {
  answerForId,
  answerForPlace,
  countsAsResult,
  type JobAnswer,
} from "../answers/job-answer.js";
import { DONE, type RecordPlace } from "../answers/job-rules.js";
import type { QueueReader } from "../answers/queue-reader.js";
import { resultsTopic } from "../answers/side-records.js";
import type { FedResult } from "./result-feed.js";

export type WaitEnd = Omit<ResponseOf<"awaitJobs">["ended"][number], "waitId">;

/** A wait outlasts a switch-over by this time, in which a reversed mirror may bring its result back. */
export const SWITCH_OVER_MS = 30_000;

/** The fields of `jobWait`, and what only this broker knows. */
export interface AwaitedJob {
  jobId: string;
  record: RecordPlace | null;
  previous: string | null;
  /** A search has found no result, so the next one in the feed is the job's first. */
  isSearched: boolean;
  fed: FedResult | undefined;
  /** Since when a mirror's copy has shown the job as ended, or not at all, without a result. */
  doubtedSinceMs: number | undefined;
}

const endAs = (end: WaitEnd["end"], value: Uint8Array | null = null): WaitEnd => ({
  end,
  value,
  errorCode: 0,
  errorMessage: null,
});

const recordNameOf = ({ topicName: topic }: QueueReader, record: RecordPlace | null): string =>
  record === null ? "" : jobIdAt({ ...record, topic });

/** Returns why no job of the queue ends here any more, if another cluster has taken it over. */
export function takeOverOf({ broker, topicName }: QueueReader): MillraceError | undefined {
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
  const { fed, isSearched, record } = wait;
  wait.fed = undefined;
  wait.isSearched = false;
  const isOwn = isSearched && record !== null && fed?.recordName === recordNameOf(reader, record);
  if (isOwn && (await countsAsResult(reader, record))) {
    return endAs("result", fed.value);
  }
  const answer = await currentAnswer(reader, wait);
  const recordName = recordNameOf(reader, answer.record);
  wait.jobId = answer.jobId;
  if (answer.delayed !== null) {
    wait.previous = recordName;
    wait.doubtedSinceMs = undefined;
    return undefined;
  }
  // The delayed job has left no trace. An earlier job's outcome is not its own.
  const isGone =
    record === null &&
    wait.previous !== null &&
    answer.removedAt === null &&
    (recordName === wait.previous || recordName === "");
  if (isGone) {
    return unlessCopying(reader, wait, endAs("gone"));
  }
  const end = endOf(answer);
  wait.record = answer.record;
  wait.isSearched = true;
  if (end === undefined) {
    wait.doubtedSinceMs = undefined;
  }
  return end?.end === "done" || end?.end === "unknown" ? unlessCopying(reader, wait, end) : end;
}

function endOf({ delayed, job, removedAt, result }: JobAnswer): WaitEnd | undefined {
  if (result !== null) {
    return endAs("result", result.value);
  }
  if (removedAt !== null || job?.isRemoved === true) {
    return endAs("removed");
  }
  if (job === null) {
    return delayed === null ? endAs("unknown") : undefined;
  }
  if (job.state < DONE) {
    return undefined;
  }
  return job.state === DONE
    ? endAs("done")
    : { ...endAs("failed"), errorMessage: job.error ?? null };
}

/** A mirror copies a job, its state and its result at different moments, so a missing one may still come. */
function unlessCopying(reader: QueueReader, wait: AwaitedJob, end: WaitEnd): WaitEnd | undefined {
  const { controller, runtime } = reader.broker;
  if (readOnlyReason(controller.image, reader.topic.topicId) === undefined) {
    return end;
  }
  const nowMs = runtime.clock.monotonicMs();
  wait.doubtedSinceMs ??= nowMs;
  const isOver = nowMs >= wait.doubtedSinceMs + SWITCH_OVER_MS && takeOverOf(reader) === undefined;
  return isOver ? end : undefined;
}

const layoutOf = (reader: QueueReader): string =>
  [reader.topic, resultsTopic(reader), scheduleTopic(reader.broker)]
    .map((topic) =>
      topic?.partitions.reduce((text, it) => `${text} ${it.leaderEpoch}`, topic.topicId),
    )
    .join();

/** An answer that ends the wait must not rest on outdated metadata, which may lack the job's partition. */
async function currentAnswer(
  reader: QueueReader,
  { jobId, record }: AwaitedJob,
): Promise<JobAnswer> {
  const look = (): Promise<JobAnswer> =>
    record === null
      ? answerForId(reader, { jobId, wantsNewest: true, withResult: true })
      : answerForPlace(reader, record, { jobId, withResult: true });
  const before = layoutOf(reader);
  const answer = await look();
  if (endOf(answer) === undefined || (record !== null && answer.result !== null)) {
    return answer;
  }
  await catchUp(reader.broker);
  return layoutOf(reader) === before ? answer : await look();
}
