// The errors that schemas throw, with the path of the mismatch.

import { MillraceError, ProtocolError } from "./errors.js";

/** Returns the error for received data that does not match the schema. */
export function mismatch(path: string, expected: string): ProtocolError {
  return new ProtocolError("INVALID_REQUEST", `${path}: expected ${expected}`, {
    details: { path, expected },
  });
}

/** Paths are built only on failure: each level adds its part as the error propagates. */
export function below(error: unknown, path: string): unknown {
  if (!(error instanceof MillraceError)) {
    return error;
  }
  const { path: inner, expected } = error.details;
  if (typeof inner !== "string" || typeof expected !== "string") {
    return error;
  }
  const whole = path === "" || inner === "" ? `${path}${inner}` : `${path}/${inner}`;
  return error instanceof ProtocolError ? mismatch(whole, expected) : unwritable(whole, expected);
}

/** Returns the error for a value that cannot be encoded. */
export function unwritable(path: string, expected: string): MillraceError {
  return new MillraceError("INVALID_ARGUMENT", `${path}: expected ${expected}`, {
    details: { path, expected },
  });
}
