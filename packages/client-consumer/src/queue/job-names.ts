// The id of a job, as its record or its dead letter gives it.

import {
  asJobToken,
  deadLetterHeaders,
  JOB_TOKEN_HEADER,
  jobIdAt,
} from "@millrace/protocol/internal";
import type { ConsumerRecord } from "../consumer-record.js";
import type { FailedRecord } from "../dead-letter-source.js";

/** Returns the id in the record's headers. */
export const carriedJobId = (record: ConsumerRecord): string | undefined =>
  record.recordId ?? asJobToken(record.header(JOB_TOKEN_HEADER));

/** Returns the name under which the job's result is stored. */
export const jobIdOf = (record: ConsumerRecord): string => carriedJobId(record) ?? jobIdAt(record);

/** Returns the generated id of the failed record; undefined if the letter does not name one. */
export function failedRecordId({ origin, record }: FailedRecord): string | undefined {
  const timestamp = record.header(deadLetterHeaders.recordTimestamp);
  return origin && timestamp ? jobIdAt({ ...origin, timestamp: Number(timestamp) }) : undefined;
}

export const jobIdOfLetter = (letter: FailedRecord): string | undefined =>
  carriedJobId(letter.record) ?? failedRecordId(letter);
