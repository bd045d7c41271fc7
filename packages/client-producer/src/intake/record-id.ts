// A record's `recordId`: its check, and its header. An id that arrives among the headers belongs to
// a record that was read, so the new record is marked as a copy and is never dropped for that id.

import { kindOf, ownRecordId, type Warn } from "@millrace/client-core";
import type { RecordInput } from "@millrace/protocol";
import {
  formatIdMark,
  headersOfCopy,
  type IdMark,
  parseIdMark,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
  recordIdProblem,
  withoutRecordId,
} from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import type { ProducerRecord } from "../producer-record.js";
import { Misfit } from "./misfit.js";

type Headers = NonNullable<RecordInput["headers"]>;

/** Returns the id that the sender has chosen. @throws Misfit */
export function chosenIdOf(input: ProducerRecord): string | undefined {
  const recordId: unknown = ownRecordId(input);
  if (recordId === undefined) {
    return undefined;
  }
  if (typeof recordId !== "string") {
    const remedy = recordId === null ? "leave it out" : "convert it with String()";
    throw new Misfit("recordId", `expected a string, got ${kindOf(recordId)}; ${remedy}`);
  }
  const problem = recordIdProblem(recordId);
  if (problem !== undefined) {
    throw new Misfit("recordId", problem);
  }
  return recordId;
}

/** Returns the rule for duplicates that these headers give the id. */
export function markIn(headers: Headers, recordId: string): IdMark | undefined {
  const value = headers.findLast(({ key }) => key === RECORD_MARK_HEADER)?.value ?? "";
  return parseIdMark(
    recordId,
    typeof value === "string" ? value : createTextDecoder().decode(value),
  );
}

export function withRecordId(headers: Headers, recordId: string, mark: IdMark): Headers {
  return [
    ...withoutRecordId(headers),
    { key: RECORD_ID_HEADER, value: recordId },
    { key: RECORD_MARK_HEADER, value: formatIdMark(recordId, mark) },
  ];
}

export function withInheritedId(headers: Headers, warn: Warn): Headers {
  const marked = headersOfCopy(headers);
  // The headers of a record that was read are bytes.
  const isHandwritten =
    marked !== headers &&
    headers.some(({ key, value }) => key === RECORD_ID_HEADER && typeof value === "string");
  if (isHandwritten) {
    warn(`${RECORD_ID_HEADER}: this header marks a copy, which is always stored; set recordId`);
  }
  return marked;
}
