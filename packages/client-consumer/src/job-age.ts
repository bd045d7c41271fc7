// A job is as old as its first record. A retry names that record in a header, which its dead letter
// and its result inherit, so the age outlasts the records.

import {
  firstRecordHeader,
  firstRecordIn,
  type JobRecord,
  type RecordHeader,
} from "@millrace/protocol";
import type { ConsumerRecord } from "./consumer-record.js";

export interface JobPlace extends Omit<JobRecord, "topic"> {
  /** The log has lost the record, so newer ones can have its offset, or a lower one. Undefined until it is checked. */
  isLost?: boolean | undefined;
}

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

/** Returns the header that the letter or the result of a replay inherits. */
export function ageHeadersOf({ headers, topic }: ConsumerRecord): RecordHeader[] {
  const first = firstRecordIn(headers, topic);
  return first === undefined ? [] : [firstRecordHeader(first)];
}
