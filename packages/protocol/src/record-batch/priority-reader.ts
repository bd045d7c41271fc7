// Finds a job's priority among its record's encoded headers, without decoding the record.

import { createTextEncoder } from "@millrace/runtime";
import { JOB_PRIORITY_HEADER } from "../headers/control-headers.js";
import { parsePriority } from "../headers/job-priority.js";
import { readHeaderValue } from "./record-id-reader.js";
import type { RecordWalker } from "./record-walker.js";

const priorityKey = createTextEncoder().encode(JOB_PRIORITY_HEADER);

/** Returns the priority of the walker's current record; undefined for none. */
export function readJobPriority({
  bytes,
  end,
  valueLength,
  valueStart,
}: RecordWalker): number | undefined {
  const start = valueStart + Math.max(0, valueLength);
  return parsePriority(readHeaderValue(priorityKey, bytes, start, end) ?? "");
}
