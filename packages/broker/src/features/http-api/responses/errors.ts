// The HTTP status of each failure. For a POST it states whether a record may be stored.

import type { ErrorName, MillraceError } from "@millrace/protocol";
import { provesNotAppended } from "@millrace/protocol";
import type { HttpResponse } from "@millrace/runtime";
import { errorResponse, json, problemOf } from "../../../http/responses.js";
import { StaleCursorError } from "../reading/topic-reader.js";
import type { Sent } from "../sending/record-sender.js";

const statuses: Partial<Record<ErrorName, number>> = {
  POLICY_VIOLATION: 403,
  UNKNOWN_TOPIC_OR_PARTITION: 404,
  UNKNOWN_TOPIC_ID: 404,
  OFFSET_OUT_OF_RANGE: 410,
  VERSION_LOST: 410,
  VERSION_CONFLICT: 412,
  MESSAGE_TOO_LARGE: 413,
  RECORD_LIST_TOO_LARGE: 413,
  CORRUPT_MESSAGE: 500,
  PARTITION_QUARANTINED: 503,
  TOO_MANY_RECORD_IDS: 503,
};

export const MAY_BE_STORED = 504;

/** Returns the fields that name a stale cursor's replacement. */
export const cursorOf = (error: MillraceError): { readonly cursor?: string } =>
  error instanceof StaleCursorError ? { cursor: error.cursor } : {};

export const apiErrorResponse = (error: MillraceError): HttpResponse =>
  errorResponse(error, { status: statuses[error.code], fields: cursorOf(error) });

/** Only a request of which no record is stored gets the status of its error. */
export function sendResponse(sent: readonly Sent[]): HttpResponse {
  const errors = sent.flatMap((outcome) => ("error" in outcome ? [outcome.error] : []));
  const [first] = errors;
  const records = sent.map((outcome) =>
    "error" in outcome
      ? {
          partition: outcome.partition,
          error: { ...problemOf(outcome.error), definite: provesNotAppended(outcome.error.code) },
        }
      : {
          partition: outcome.partition,
          offset: outcome.offset,
          ...(outcome.isDuplicate && { duplicate: true }),
          ...(outcome.differs && { differs: true }),
        },
  );
  if (first === undefined) {
    const warning = sent.map((outcome) => "warning" in outcome && outcome.warning).find(Boolean);
    return json(200, { records, warning });
  }
  if (errors.length === sent.length && errors.every(({ code }) => provesNotAppended(code))) {
    return apiErrorResponse(first);
  }
  return errorResponse(first, { status: MAY_BE_STORED, fields: { records } });
}
