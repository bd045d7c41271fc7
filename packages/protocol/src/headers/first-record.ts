// Every replay of a dead letter to its source names the record that failed first. The replay's own dead letter
// and its result inherit that header, so the name outlasts further replays and the records themselves.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import type { RecordHeader } from "../record-batch/record.js";
import { RECORD_COPY_HEADER, RECORD_ID_HEADER, REPLAY_FIRST_HEADER } from "./control-headers.js";
import { type JobRecord, jobIdAt, parseJobRecord } from "./job-id.js";

const VERSION = "1:";
const TEXT_BYTES_MAX = 64;

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export const firstRecordHeader = (first: JobRecord): RecordHeader => ({
  key: REPLAY_FIRST_HEADER,
  value: encoder.encode(VERSION + jobIdAt(first)),
});

/** Returns undefined unless the header's value names a record of this topic. */
export const parseFirstRecord = (
  topic: string,
  text: string | null | undefined,
): JobRecord | undefined =>
  text?.startsWith(VERSION) ? parseJobRecord(topic, text.slice(VERSION.length)) : undefined;

/**
 * Returns the text with which a replay names its first record. A record with an id of its own is a new one,
 * whose sender has forwarded the header.
 */
export function namedFirstRecord(headers: readonly RecordHeader[]): string | undefined {
  const value = headers.findLast(({ key }) => key === REPLAY_FIRST_HEADER)?.value;
  const has = (name: string): boolean => headers.some(({ key }) => key === name);
  return !value || (has(RECORD_ID_HEADER) && !has(RECORD_COPY_HEADER))
    ? undefined
    : decoder.decode(value.subarray(0, TEXT_BYTES_MAX));
}

/** Returns the first record of a replay in this topic; undefined for any other record. */
export const firstRecordIn = (
  headers: readonly RecordHeader[],
  topic: string,
): JobRecord | undefined => parseFirstRecord(topic, namedFirstRecord(headers));
