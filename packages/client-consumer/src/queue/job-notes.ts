// The texts that a worker sends to the leader beside a job's lock: its progress and its last error.

import { describeError, kindOf, losslessJson, textBytes } from "@millrace/client-core";
import { JOB_NOTE_BYTES_MAX, MillraceError, reasonOf } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";

/** A character that is cut in half becomes U+FFFD, which takes three bytes. */
const CUT_BYTES = 3;

const decoder = createTextDecoder();

const invalid = (problem: string): MillraceError =>
  new MillraceError("INVALID_ARGUMENT", `progress: ${problem}`, { fatal: false });

/** @throws MillraceError `INVALID_ARGUMENT` */
export function progressNote(value: unknown): string {
  let text: string | undefined;
  try {
    text = losslessJson(value, "store");
  } catch (error) {
    throw invalid(`expected a value that JSON can hold: ${reasonOf(error)}`);
  }
  if (text === undefined) {
    throw invalid(`expected a value that JSON can hold, got ${kindOf(value)}`);
  }
  const { length } = textBytes(text);
  if (length > JOB_NOTE_BYTES_MAX) {
    throw invalid(`expected at most ${JOB_NOTE_BYTES_MAX} bytes of JSON, got ${length}`);
  }
  return text;
}

export function errorNote(error: unknown): string {
  const bytes = textBytes(describeError(error, JOB_NOTE_BYTES_MAX));
  return decoder.decode(bytes.subarray(0, JOB_NOTE_BYTES_MAX - CUT_BYTES));
}
