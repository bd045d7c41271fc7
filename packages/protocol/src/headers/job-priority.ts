// The priority of a job, as its record carries it.

import { JOB_PRIORITY_HEADER } from "./control-headers.js";

/** The priority that starts last. */
export const JOB_PRIORITY_MAX = 1_023;

const DIGITS_MAX = 4;
const ZERO = 0x30;

interface Header {
  readonly key: string;
  readonly value: Uint8Array | string | null;
}

/** Returns the priority in a record's headers; undefined for none. */
export const priorityIn = (headers: readonly Header[]): number | undefined =>
  parsePriority(headers.findLast(({ key }) => key === JOB_PRIORITY_HEADER)?.value ?? "");

/** Any client can write the header, and a malformed one counts as none. */
export function parsePriority(value: Uint8Array | string): number | undefined {
  if (value.length === 0 || value.length > DIGITS_MAX) {
    return undefined;
  }
  let priority = 0;
  for (const each of value) {
    const digit = (typeof each === "string" ? each.charCodeAt(0) : each) - ZERO;
    if (digit < 0 || digit > 9) {
      return undefined;
    }
    priority = priority * 10 + digit;
  }
  return priority <= JOB_PRIORITY_MAX ? priority : undefined;
}
