// A record's `recordId`: its check, and its header. An id that arrives among the headers belongs to
// a record that was read, so the new record is marked as a copy and is never dropped for that id.

import { kindOf } from "@millrace/client-core";
import type { Warn } from "@millrace/client-core/internal";
import type { RecordInput } from "@millrace/protocol";
import {
  headersOfCopy,
  RECORD_ID_HEADER,
  recordIdProblem,
  withoutRecordId,
} from "@millrace/protocol/internal";
import { Misfit } from "./misfit.js";

type Headers = NonNullable<RecordInput["headers"]>;

/** @throws Misfit */
export function withRecordId(headers: Headers, recordId: string): Headers {
  const problem =
    typeof recordId === "string"
      ? recordIdProblem(recordId)
      : `expected a string, got ${kindOf(recordId)}`;
  if (problem !== undefined) {
    throw new Misfit("recordId", problem);
  }
  return [...withoutRecordId(headers), { key: RECORD_ID_HEADER, value: recordId }];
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
