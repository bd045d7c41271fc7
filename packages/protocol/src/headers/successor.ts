// A successor is a replacement that the handler of a job has added under that job's id. It is the next job
// of the id, and no newer version of the running one.

import { decodeUtf8 } from "@millrace/runtime";
import type { RecordHeader } from "../record-batch/record.js";
import {
  JOB_FOLLOWS_HEADER,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
} from "./control-headers.js";
import { parseIdMark } from "./id-mark.js";
import { type JobRecord, jobIdAt, parseJobRecord } from "./job-id.js";
import { sendIdIn, shortHash } from "./send-id.js";

function textIn(headers: readonly RecordHeader[], name: string): string {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value ? decodeUtf8(value, 0, value.length) : "";
}

/** Returns the job that a successor follows. A header that was forwarded from another topic names none. */
export function followedJobIn(
  headers: readonly RecordHeader[],
  topic: string,
): JobRecord | undefined {
  return parseJobRecord(topic, textIn(headers, JOB_FOLLOWS_HEADER));
}

/** Whether the record is a replacement, but no successor and no retry. It outdates the successors of all older jobs of its id. */
export function isNewVersion(headers: readonly RecordHeader[], topic: string): boolean {
  const mark = parseIdMark(textIn(headers, RECORD_ID_HEADER), textIn(headers, RECORD_MARK_HEADER));
  return (
    mark?.rule === "replace" &&
    !headers.some(({ key }) => key === RECORD_COPY_HEADER) &&
    followedJobIn(headers, topic) === undefined
  );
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
