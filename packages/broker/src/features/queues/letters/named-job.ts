// Finds the failure that a request for one job is about, also when the request is repeated.

import {
  MillraceError,
  REPLAY_REQUEST_HEADER,
  type ReplayHeader,
  type RequestOf,
  rangesAt,
  replayOriginIn,
} from "@millrace/protocol";
import type { Access } from "../../../security/access.js";
import { headerText } from "../../../util/header-text.js";
import { answerForId } from "../answers/job/job-answer.js";
import {
  FAILED,
  failedBeforeSuccessors,
  placeOf,
  type RecordPlace,
} from "../answers/job/job-rules.js";
import { jobsOfId } from "../answers/job/jobs-of-id.js";
import { QueueReader } from "../answers/job/queue-reader.js";
import { delayedJobOf } from "../answers/peers/peer-requests.js";
import type { QueueBroker } from "../services.js";
import { PeerLog } from "./peer-log.js";

type Request = RequestOf<"settleLetters">;

export interface NamedJob {
  /** The record that has failed; null if there is none. */
  readonly failed: RecordPlace | null;
  /** An earlier attempt of the request has stored the retry. Its letter may still be open. */
  readonly isRetried: boolean;
}

export const requestHeader = ({ requestId }: Request): ReplayHeader => ({
  key: REPLAY_REQUEST_HEADER,
  value: `1:${requestId}`,
});

/** Resolves to undefined unless the record is the retry that this request has stored. */
async function retriedBy(
  reader: QueueReader,
  { offset, partition }: RecordPlace,
  request: Request,
): Promise<NamedJob | undefined> {
  const { broker, topic } = reader;
  if (partition >= topic.partitions.length) {
    return undefined;
  }
  const log = await PeerLog.open(broker, topic, partition);
  const { headers = [] } = (await log.records(rangesAt([offset])).next()).value ?? {};
  const origin = /^(\d{1,9})@(\d{1,15})$/.exec(replayOriginIn(headers, topic.name) ?? "");
  if (!origin || headerText(headers, REPLAY_REQUEST_HEADER) !== requestHeader(request).value) {
    return undefined;
  }
  const place = { partition: Number(origin[1]), offset: Number(origin[2]), timestamp: null };
  const found = await reader.jobAt(place);
  return { failed: found ? placeOf(found) : null, isRetried: true };
}

export async function namedJobOf(
  broker: QueueBroker,
  request: Request,
  access: Access,
): Promise<NamedJob> {
  const { filter, jobId = "", repeatAgeMs } = request;
  const { group: groupId, source: topic } = filter;
  if (groupId === undefined || topic === undefined) {
    throw new MillraceError("INVALID_REQUEST", "jobId needs a filter with group and source");
  }
  const problem =
    access.problemOf("read", "topic", topic) ?? access.problemOf("describe", "group", groupId);
  if (problem !== undefined) {
    throw problem;
  }
  const reader = new QueueReader(broker, { groupId, topic }, access);
  const query = { jobId, wantsNewest: false, withResult: false };
  const { job, record } = await answerForId(reader, query);
  const retried =
    record && repeatAgeMs !== undefined ? await retriedBy(reader, record, request) : undefined;
  if (retried !== undefined) {
    return retried;
  }
  if (job?.state === FAILED && !job.isRemoved) {
    return { failed: record, isRetried: false };
  }
  // The id's present job may be a successor, which supersedes no failure.
  const { delayed, jobs } = await jobsOfId(reader, { jobId, isThorough: true });
  const isFollowed = delayed
    ? (await delayedJobOf(broker, reader.topic.topicId, jobId))?.successor !== undefined
    : jobs.some(({ isSuccessor }) => isSuccessor);
  const failed = isFollowed ? failedBeforeSuccessors(jobs) : undefined;
  return { failed: failed ? placeOf(failed) : null, isRetried: false };
}
