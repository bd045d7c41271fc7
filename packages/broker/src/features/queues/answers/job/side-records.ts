// Finds what workers have written about a job: its result in `NAME-results`, and its dead letter in `NAME-dead`.

import type { TopicImage } from "@millrace/controller";
import { visibleTopic } from "@millrace/controller";
import type { Offset, RequestOf, ResponseOf } from "@millrace/protocol";
import {
  asJobToken,
  deadLetterHeaders,
  deadLetterTopicOf,
  JOB_ERROR_HEADER,
  JOB_FOLLOWS_HEADER,
  JOB_NOTE_BYTES_MAX,
  JOB_PREVIEW_BYTES,
  JOB_RECORD_HEADER,
  JOB_RUN_HEADER,
  JOB_TOKEN_HEADER,
  type JobRun,
  jobIdAt,
  LETTER_OFFSET_HEADER,
  parseFirstRecord,
  parseJobRecord,
  parseJobRun,
  priorityIn,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  REPLAY_FIRST_HEADER,
  resultsTopicOf,
} from "@millrace/protocol";
import { jobName, mayHaveName } from "../leader/named-records.js";
import type { LeaderJob } from "../leader/read-jobs.js";
import { askNode, leaderOf } from "../peers/peer-requests.js";
import { FAILED, type RecordPlace } from "./job-rules.js";
import type { QueueReader } from "./queue-reader.js";

type Searched = NonNullable<ResponseOf<"searchRecords">["record"]>;
type Search = Omit<RequestOf<"searchRecords">, "offset" | "topicId">;
export type StoredResult = NonNullable<ResponseOf<"findJob">["result"]> & { readonly run?: JobRun };

const WHOLE = 0x7fffffff;

export const headerOf = ({ headers }: Searched, name: string): string | undefined =>
  headers.findLast(({ key }) => key === name)?.value;

/** A cut must not leave half of a character. */
const asNote = (text: string): string =>
  text.slice(0, JOB_NOTE_BYTES_MAX).replace(/\p{Surrogate}$/u, "");

/** Yields the matches in the order of the log. */
async function* search(
  { broker }: QueueReader,
  topic: TopicImage,
  wanted: Search,
): AsyncGenerator<Searched> {
  for (let offset: Offset | null = 0; offset !== null;) {
    const leader = leaderOf(broker, topic, wanted.partition);
    const request: RequestOf<"searchRecords"> = { ...wanted, topicId: topic.topicId, offset };
    const { nextOffset, record } = await askNode(broker, leader, "searchRecords", request);
    if (record !== null) {
      yield record;
    }
    offset = nextOffset;
  }
}

export const resultsTopic = ({ broker, topicName }: QueueReader): TopicImage | undefined =>
  visibleTopic(broker.controller.image, resultsTopicOf(topicName));

export interface ResultEntries {
  /** If the job ran twice, its first result. */
  readonly result?: StoredResult | undefined;
  /** The error in the worker's note of a failure. */
  readonly error?: string | undefined;
  /** The offset of the result, or else of that note. */
  readonly endOffset?: Offset | undefined;
}

/** @param name the name in the headers of the job's record, or else its generated id */
export async function findResult(
  reader: QueueReader,
  name: string,
  record: RecordPlace,
  withValue: boolean,
): Promise<ResultEntries> {
  const topic = resultsTopic(reader);
  const here = topic && reader.broker.partitions.find(topic.topicId, 0);
  if (!topic || (here?.ok && !mayHaveName(reader.broker, here.partition, jobName(name)))) {
    return {};
  }
  const wanted = {
    partition: 0,
    name,
    header: { key: JOB_RECORD_HEADER, value: jobIdAt({ ...record, topic: reader.topicName }) },
    // A worker never gives a result an earlier timestamp than its job has, whatever its clock says.
    sinceMs: record.timestamp,
    wantsLast: false,
    maxBytes: withValue ? WHOLE : 0,
  };
  let note: ResultEntries = {};
  for await (const found of search(reader, topic, wanted)) {
    const { offset: endOffset, timestamp, value } = found;
    const error = headerOf(found, JOB_ERROR_HEADER);
    if (error === undefined) {
      const run = parseJobRun(headerOf(found, JOB_RUN_HEADER), timestamp);
      return { error: note.error, result: { value, timestamp, run }, endOffset };
    }
    note = { error: asNote(error), endOffset };
  }
  return note;
}

/** Resolves to the job's record that the name's last result or note belongs to. */
export async function recordOfLastResult(
  reader: QueueReader,
  name: string,
): Promise<RecordPlace | undefined> {
  const topic = resultsTopic(reader);
  const wanted = { partition: 0, name, header: null, sinceMs: -1, wantsLast: true, maxBytes: 0 };
  let last = "";
  for await (const found of topic ? search(reader, topic, wanted) : []) {
    last = headerOf(found, JOB_RECORD_HEADER) ?? last;
  }
  return parseJobRecord(reader.topicName, last);
}

/** Resolves to the first record of each job of the name that has a result. */
export async function jobsWithResult(reader: QueueReader, name: string): Promise<RecordPlace[]> {
  const topic = resultsTopic(reader);
  const wanted = { partition: 0, name, header: null, sinceMs: -1, wantsLast: false, maxBytes: 0 };
  const jobs: RecordPlace[] = [];
  for await (const found of topic ? search(reader, topic, wanted) : []) {
    const job = parseJobRecord(reader.topicName, headerOf(found, JOB_RECORD_HEADER) ?? "");
    const isSuccessor = headerOf(found, JOB_FOLLOWS_HEADER) !== undefined;
    if (job !== undefined && !isSuccessor && headerOf(found, JOB_ERROR_HEADER) === undefined) {
      jobs.push(parseFirstRecord(reader.topicName, headerOf(found, REPLAY_FIRST_HEADER)) ?? job);
    }
  }
  return jobs;
}

export interface JobLetter {
  /** The job that has failed, and its record. */
  readonly job: LeaderJob["job"];
  readonly record: RecordPlace;
  /** The letter's own place. */
  readonly topic: TopicImage;
  readonly partition: number;
  readonly offset: Offset;
}

/** Returns undefined unless the record is a well-formed letter of this queue. */
export function failureIn(
  { groupId, topicName }: Pick<QueueReader, "groupId" | "topicName">,
  found: Searched,
): Pick<JobLetter, "job" | "record"> | undefined {
  const field = (name: keyof typeof deadLetterHeaders): string | undefined =>
    headerOf(found, deadLetterHeaders[name]);
  const record = parseJobRecord(
    topicName,
    jobIdAt({
      topic: topicName,
      partition: Number(field("partition")),
      offset: Number(field("offset")),
      timestamp: Number(headerOf(found, deadLetterHeaders.recordTimestamp)),
    }),
  );
  if (record === undefined || field("topic") !== topicName || field("group") !== groupId) {
    return undefined;
  }
  const failedAt = Math.floor(Number(field("failedAt")));
  const job = {
    state: FAILED,
    offset: record.offset,
    timestamp: record.timestamp,
    attempts: Math.max(0, Number(field("attempts")) | 0),
    memberId: null,
    retryAt: null,
    recordId: headerOf(found, RECORD_ID_HEADER) ?? null,
    error: asNote(field("message") ?? ""),
    failedAt: Number.isSafeInteger(failedAt) ? failedAt : undefined,
    token: asJobToken(headerOf(found, JOB_TOKEN_HEADER)),
    first:
      headerOf(found, RECORD_ID_HEADER) && headerOf(found, RECORD_COPY_HEADER) === undefined
        ? undefined
        : headerOf(found, REPLAY_FIRST_HEADER)?.slice(0, 64),
    priority: priorityIn(found.headers),
    key: found.key,
    value: found.value,
    valueBytes: found.valueBytes,
  };
  return { job, record };
}

/** Resolves to the last letter of a record or of a name; undefined if the client may not read letters. */
export async function findLetter(
  reader: QueueReader,
  subject: RecordPlace | string,
): Promise<JobLetter | undefined> {
  const { access, broker, isDefined, topicName } = reader;
  const topic = visibleTopic(broker.controller.image, deadLetterTopicOf(topicName));
  if (!isDefined || topic === undefined || !access.may("read", "topic", topic.name)) {
    return undefined;
  }
  const isName = typeof subject === "string";
  const wanted = {
    name: isName ? subject : null,
    header: isName ? null : { key: LETTER_OFFSET_HEADER, value: String(subject.offset) },
    sinceMs: -1,
    wantsLast: isName,
    maxBytes: JOB_PREVIEW_BYTES,
  };
  const isMeant = ({ partition, timestamp }: RecordPlace): boolean =>
    isName || (partition === subject.partition && timestamp === subject.timestamp);
  let letter: JobLetter | undefined;
  for (const { partition } of topic.partitions) {
    for await (const found of search(reader, topic, { ...wanted, partition })) {
      const failure = failureIn(reader, found);
      if (failure !== undefined && isMeant(failure.record)) {
        letter = { ...failure, topic, partition, offset: found.offset };
      }
    }
  }
  return letter;
}
