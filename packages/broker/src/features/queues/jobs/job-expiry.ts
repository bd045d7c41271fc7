import { type DecodedRecord, EXPIRY_HEADER } from "@millrace/protocol";
import { headerText } from "../../../util/header-text.js";

/** Whether the job's `ttlMs` is over. It then waits until a worker skips it. */
export const hasExpired = ({ headers }: DecodedRecord, nowMs: number): boolean =>
  Number(headerText(headers, EXPIRY_HEADER) || Number.NaN) <= nowMs;
