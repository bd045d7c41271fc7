// A successor is a replacement that the handler of a job has added under that job's id. It is the next job
// of the id, and no newer version of the running one.

import { decodeUtf8 } from "@millrace/runtime";
import type { RecordHeader } from "../record-batch/record.js";
import { JOB_FOLLOWS_HEADER } from "./control-headers.js";
import { type JobRecord, jobIdAt, parseJobRecord } from "./job-id.js";
import { sendIdIn, shortHash } from "./send-id.js";

/** Returns the job that a successor follows. A header that was forwarded from another topic names none. */
export function followedJobIn(
  headers: readonly RecordHeader[],
  topic: string,
): JobRecord | undefined {
  const value = headers.findLast(({ key }) => key === JOB_FOLLOWS_HEADER)?.value;
  return value ? parseJobRecord(topic, decodeUtf8(value, 0, value.length)) : undefined;
}

/** It is the same in the delay log and in the topic. */
export interface Successor {
  /** The generated id of the job whose handler has added it. */
  readonly follows: string;
  /** Tells it from the other successors of that job. */
  readonly sendHash: string;
}

export function successorIn(
  headers: readonly RecordHeader[],
  topic: string,
): Successor | undefined {
  const followed = followedJobIn(headers, topic);
  return (
    followed && { follows: jobIdAt(followed), sendHash: shortHash(sendIdIn(headers, topic) ?? "") }
  );
}
