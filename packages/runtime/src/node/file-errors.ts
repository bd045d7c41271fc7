// Node's file errors in the port's words.

import { constants } from "node:os";
import { isError, toError } from "../errors.js";
import { FileError, type FileErrorCode } from "../file-system.js";

const codes: Readonly<Record<string, FileErrorCode>> = {
  ENOENT: "NOT_FOUND",
  EEXIST: "ALREADY_EXISTS",
  ENOTEMPTY: "NOT_EMPTY",
  EACCES: "PERMISSION_DENIED",
  EPERM: "PERMISSION_DENIED",
  // A sharing violation: another program has the file open.
  ...(process.platform === "win32" && { EBUSY: "PERMISSION_DENIED" }),
  EROFS: "PERMISSION_DENIED",
  ENOSPC: "STORAGE_FULL",
  EDQUOT: "STORAGE_FULL",
  EMFILE: "TOO_MANY_OPEN_FILES",
  ENFILE: "TOO_MANY_OPEN_FILES",
};

/** The errno name of a system error, as Node reports it; Node has only a number for `EDQUOT`. */
export function errnoOf(error: unknown): string | undefined {
  if (isError(error) && "errno" in error && error.errno === -constants.errno.EDQUOT) {
    return "EDQUOT";
  }
  const code = isError(error) && "code" in error ? error.code : undefined;
  return typeof code === "string" ? code : undefined;
}

/** A FileError that names the operation and the path; a FileError is passed through. */
export function toFileError(error: unknown, operation: string, path: string): FileError {
  if (error instanceof FileError) {
    return error;
  }
  const errno = errnoOf(error);
  const why = toError(error).message;
  const code = codes[errno ?? ""] ?? "IO_ERROR";
  return new FileError(code, path, `cannot ${operation} ${path}: ${why}`, { cause: error });
}
