// A job is as old as its first record. A retry names that record in a header, which its dead letter
// and its result inherit, so the age outlasts the records.

import { textBytes } from "@millrace/client-core";
import type { RecordHeader } from "@millrace/protocol";
import {
  type JobRecord,
  jobIdAt,
  parseJobRecord,
  RECORD_COPY_HEADER,
  REPLAY_FIRST_HEADER,
  replayOriginIn,
} from "@millrace/protocol";
import type { ConsumerRecord } from "./consumer-record.js";

export type JobPlace = Omit<JobRecord, "topic">;

const VERSION = "1:";

export const byAge = (one: JobPlace, other: JobPlace): number =>
  one.partition === other.partition ? one.offset - other.offset : one.timestamp - other.timestamp;

export const placeName = ({ offset, partition }: Omit<JobPlace, "timestamp">): string =>
  `${partition}@${offset}`;

export const firstRecordHeader = (first: JobRecord): RecordHeader => ({
  key: REPLAY_FIRST_HEADER,
  value: textBytes(VERSION + jobIdAt(first)),
});

/** Returns undefined unless the header's value names a record of this topic. */
export const parseFirstRecord = (
  topic: string,
  text: string | null | undefined,
): JobRecord | undefined =>
  text?.startsWith(VERSION) ? parseJobRecord(topic, text.slice(VERSION.length)) : undefined;

/** Returns the header that the letter or the result of a retry inherits. A new job that has copied it is no retry. */
export function ageHeadersOf(record: ConsumerRecord): RecordHeader[] {
  const first = parseFirstRecord(record.topic, record.header(REPLAY_FIRST_HEADER));
  const isRetry = (): boolean =>
    record.headers.some(({ key }) => key === RECORD_COPY_HEADER) &&
    replayOriginIn(record.headers, record.topic) !== undefined;
  return first !== undefined && isRetry() ? [firstRecordHeader(first)] : [];
}
