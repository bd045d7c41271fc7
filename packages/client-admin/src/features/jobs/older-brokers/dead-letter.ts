// Finds a job's dead letter in the topic `NAME-dead`. The letter tells the job's error, and outlasts
// the outcome that the queue's leader remembers.

import { decodeOffsetProgress, type ErrorName, isMillraceError } from "@millrace/protocol";
import {
  deadLetterHeaders,
  deadLetterMarksGroup,
  JOB_PREVIEW_BYTES,
  type JobRecord,
  jobIdAt,
  RECORD_ID_HEADER,
} from "@millrace/protocol/internal";
import { call, knownTopic } from "../../../calls/call.js";
import { atCoordinator } from "../../../groups/groups.js";
import type { QueueJob } from "../../queue-types.js";
import type { JobQuery } from "../job-query.js";
import { SKEW_MS } from "./find-job.js";
import { type SearchedRecord, searchTopic } from "./search-records.js";

/** A look-up needs neither the right to read dead letters, nor a broker that can search them. */
const tolerated: readonly ErrorName[] = [
  "TOPIC_AUTHORIZATION_FAILED",
  "GROUP_AUTHORIZATION_FAILED",
  "UNSUPPORTED_VERSION",
];

function ignoreRefusal(error: unknown): undefined {
  if (isMillraceError(error) && tolerated.includes(error.code)) {
    return undefined;
  }
  throw error;
}

export interface Letter {
  readonly job: QueueJob;
  /** The letter's own place. */
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

function jobOf(jobId: string, { headers, key, value, valueBytes }: SearchedRecord): QueueJob {
  const field = (name: keyof typeof deadLetterHeaders): string =>
    headers.get(deadLetterHeaders[name]) ?? "";
  const recordId = headers.get(RECORD_ID_HEADER);
  return {
    state: "failed",
    topic: field("topic"),
    partition: Number(field("partition")),
    offset: Number(field("offset")),
    timestamp: Number(headers.get(deadLetterHeaders.recordTimestamp)),
    jobId,
    ...(recordId !== undefined && { recordId }),
    attempts: Number(field("attempts")),
    error: field("message"),
    failedAt: Number(field("failedAt")),
    key,
    value,
    valueBytes,
  };
}

/** Resolves to the letter of a job's record, or without a record to the id's last letter. */
export async function findLetter(
  query: JobQuery,
  { jobId, topic: source }: { readonly topic: string; readonly jobId: string },
  record: JobRecord | undefined,
): Promise<Letter | undefined> {
  // Only a queue of `defineQueue` has a dead-letter topic with a known name.
  if (query.groupId !== source || source.length > 244) {
    return undefined;
  }
  const topic = `${source}-dead`;
  const wanted = record && jobIdAt(record);
  const accepts = (letter: SearchedRecord): boolean => {
    const job = jobOf(jobId, letter);
    const isOwn =
      job.topic === source && letter.headers.get(deadLetterHeaders.group) === query.groupId;
    return isOwn && (wanted === undefined || jobIdAt(job) === wanted);
  };
  const found = await searchTopic(query, {
    topic,
    // The letter of a job without an id has no name.
    name: wanted === jobId ? null : jobId,
    header: record ? { key: deadLetterHeaders.offset, value: String(record.offset) } : null,
    // A letter has the time of its worker's clock, which may be behind the sender's.
    sinceMs: record ? Math.max(-1, record.timestamp - SKEW_MS) : -1,
    wantsLast: record === undefined,
    maxBytes: JOB_PREVIEW_BYTES,
    accepts,
  }).catch(ignoreRefusal);
  return (
    found && { job: jobOf(jobId, found), topic, partition: found.partition, offset: found.offset }
  );
}

/** Resolves to false for a letter that was replayed or dropped. */
export async function isOpen({ context, options }: JobQuery, letter: Letter): Promise<boolean> {
  const topic = await call(context, options, (it) => knownTopic(context, letter.topic, it));
  const groupId = deadLetterMarksGroup(topic);
  const request = { groupId, partitions: null, withProgress: true };
  const response = await atCoordinator(context, { groupId, options }, (nodeId, attempt) =>
    context.client.request({ nodeId }, "offsetFetch", request, attempt),
  ).catch(ignoreRefusal);
  const marks = response?.body.partitions.find(
    ({ partition, topicId }) => topicId === topic.topicId && partition === letter.partition,
  );
  let doneTo = marks?.offset ?? 0;
  for (const { done, open } of marks?.progress ? decodeOffsetProgress(marks.progress).done : []) {
    if (letter.offset < doneTo + open) {
      break;
    }
    doneTo += open + done;
  }
  return letter.offset >= doneTo;
}
