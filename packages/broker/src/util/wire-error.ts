// How an error of this process goes out to a client.

import {
  type ErrorName,
  isMillraceError,
  reasonOf,
  type WireErrorName,
  wireErrors,
} from "@millrace/protocol";

/** An error as it goes out: the wire's name for it, and a text without the leading code. */
export function wireErrorOf(error: unknown): { error: WireErrorName; message: string } {
  if (!isMillraceError(error)) {
    return { error: "UNKNOWN_SERVER_ERROR", message: wireErrors.UNKNOWN_SERVER_ERROR.summary };
  }
  return { error: wireName(error.code), message: reasonOf(error) };
}

function wireName(code: ErrorName): WireErrorName {
  return code in wireErrors ? (code as WireErrorName) : "UNKNOWN_SERVER_ERROR";
}
