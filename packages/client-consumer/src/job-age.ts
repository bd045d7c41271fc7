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

export interface JobPlace extends Omit<JobRecord, "topic"> {
  /** The log has lost the record, so newer ones can have its offset, or a lower one. Undefined until it is checked. */
  isLost?: boolean | undefined;
}

const VERSION = "1:";

export function byAge(one: JobPlace, other: JobPlace): number {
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
