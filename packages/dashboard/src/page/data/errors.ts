// The kinds of errors that the page treats differently.

import { isMillraceError } from "millrace";

const hasCode =
  (codes: RegExp) =>
  (error: unknown): boolean =>
    isMillraceError(error) && codes.test(error.code);

/** The user lacks a right. */
export const isRefusal = hasCode(/AUTHORIZATION_FAILED$/);
/** The topic, group or other resource does not exist. */
export const isGone = hasCode(/^UNKNOWN_TOPIC|_NOT_FOUND$/);
export const isUnauthenticated = hasCode(
  /^(UNSUPPORTED_SASL_MECHANISM|SASL_AUTHENTICATION_FAILED)$/,
);
export const isUnanswered = hasCode(/^(CONNECTION_FAILED|NETWORK_EXCEPTION|REQUEST_TIMED_OUT)$/);
