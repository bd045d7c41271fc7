// How an error of this process goes out to a client.

import {
  type ErrorName,
  errorCode,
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

/** The same, as the fields of one item in a response. */
export function itemError(error: unknown): { errorCode: number; errorMessage: string } {
  const { error: name, message } = wireErrorOf(error);
  return { errorCode: errorCode(name), errorMessage: message };
}

export const noError = { errorCode: 0, errorMessage: null };

function wireName(code: ErrorName): WireErrorName {
  // This node could not reach another, and the client should try again.
  if (code === "CONNECTION_FAILED") {
    return "NETWORK_EXCEPTION";
  }
  return code in wireErrors ? (code as WireErrorName) : "UNKNOWN_SERVER_ERROR";
}
