// Puts a timeout on each wait of a request with record ids.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { within } from "../../util/within.js";

const ID_WAIT_TIMEOUT_MS = 4_000;

export const INDEX_SUBJECT = "the index of the record ids";

/** @throws MillraceError `RECORD_ID_PENDING` if the work takes too long, or may succeed later */
export async function waitFor<T>(clock: Clock, subject: string, work: Promise<T>): Promise<T> {
  try {
    return await within(clock, ID_WAIT_TIMEOUT_MS, work);
  } catch (error) {
    throw isMillraceError(error) && error.retriable
      ? new MillraceError("RECORD_ID_PENDING", `the leader waits for ${subject}: ${error.reason}`)
      : error;
  }
}
