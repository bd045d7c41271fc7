// The id of a job, as its record gives it.

import { asJobToken, JOB_TOKEN_HEADER, jobIdAt } from "@millrace/protocol";
import type { ConsumerRecord } from "../consumer-record.js";

/** Returns the id in the record's headers. */
export const carriedJobId = (record: ConsumerRecord): string | undefined =>
  record.recordId ?? asJobToken(record.header(JOB_TOKEN_HEADER));

/** Returns the name under which the job's result is stored. */
export const jobIdOf = (record: ConsumerRecord): string => carriedJobId(record) ?? jobIdAt(record);
