// Recognises errors of any realm. A test runner such as Jest runs a program in a `vm` context,
// where the errors that Node itself creates are not instances of the context's `Error`.

/** Returns true for an `Error` of this realm or of another one. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** Returns `value` if it is an error, and otherwise an error with `value` as its message. */
export function toError(value: unknown): Error {
  return isError(value) ? value : new Error(String(value));
}
