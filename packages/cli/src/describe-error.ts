// Describes an error for a person: one sentence, and the next step. Turns any thrown value into
// that and an exit code; knows nothing about the terminal.

import { type ErrorName, isMillraceError, type MillraceError } from "@millrace/protocol";
import { FileError, ListenError, printable } from "@millrace/runtime";
import { CliError, systemErrorCode } from "./cli-error.js";
import { type ExitCode, exitCodes } from "./exit-codes.js";

export interface ErrorDescription {
  /** A Millrace error code, a system error code (`ENOENT`), "USAGE", "UNEXPECTED" or "CLI". */
  readonly code: string;
  readonly message: string;
  /** The underlying cause, if the message omits it. */
  readonly cause: string | undefined;
  readonly hint: string | undefined;
  readonly exitCode: ExitCode;
}

/**
 * The code of a failure in the runtime's own words: a file's, or that of a port that cannot be
 * bound.
 */
function portErrorCode(error: unknown): string | undefined {
  if (error instanceof FileError) {
    return error.code;
  }
  return error instanceof ListenError ? error.code : undefined;
}

const hints: Partial<Record<ErrorName, string>> = {
  CONNECTION_FAILED:
    "Start a broker with `millrace start`, or name a running one with --bootstrap ws://HOST:PORT.",
  UNKNOWN_TOPIC_OR_PARTITION:
    "`millrace topics list` shows what there is; `millrace topics create NAME` creates one.",
  TOPIC_ALREADY_EXISTS: "Add --if-not-exists to accept the topic that is there.",
  INVALID_REPLICATION_FACTOR:
    "Each replica of a partition needs a host of its own. The nodes of one `--nodes` share a host.",
  OFFSET_OUT_OF_RANGE:
    "`millrace topics describe NAME` shows each partition's first and last offset.",
  CORRUPT_RECORD: "`millrace consume --skip-corrupt` leaves out what cannot be read.",
  UNCONFIRMED_END:
    "`millrace cluster health` names missing brokers and stalled mirrors. If they are lost, `millrace consume --accept-unconfirmed-end` takes the records that this broker can give.",
  MESSAGE_TOO_LARGE: "Send smaller records, or raise the topic's max.message.bytes.",
  RECORD_TOO_LARGE:
    "Send smaller records, or raise the topic's max.message.bytes, and its segment.bytes if that is smaller.",
  INVALID_CONFIG: "`millrace config describe WORD` finds a key, and says what it means.",
  STORAGE_FULL: "Free space on the broker's disk; it recovers automatically.",
  PARTITION_QUARANTINED:
    "For damage on a broker's disk, run `millrace log verify DATA_DIRECTORY` there. An in-sync replica on another broker replaces the damaged one; only without one, run `millrace log repair`. For damage in the object store, `millrace backup verify` lists the offsets, and `millrace consume --skip-corrupt` leaves them out.",
  UNSUPPORTED_VERSION: "The broker and this command are of different versions; update the older.",
};

function exitCodeOf(code: ErrorName, retriable: boolean): ExitCode {
  if (code === "CONNECTION_FAILED") {
    return exitCodes.UNREACHABLE;
  }
  if (code === "INVALID_ARGUMENT" || code === "INVALID_CONFIG_VALUE") {
    return exitCodes.USAGE;
  }
  if (code === "ABORTED") {
    return exitCodes.INTERRUPTED;
  }
  return retriable ? exitCodes.TEMPORARY : exitCodes.FAILURE;
}

const systemExitCodes: Partial<Record<string, ExitCode>> = {
  ENOENT: exitCodes.NO_INPUT,
  EISDIR: exitCodes.NO_INPUT,
  ENOTDIR: exitCodes.NO_INPUT,
  EACCES: exitCodes.NO_INPUT,
  EADDRINUSE: exitCodes.CANNOT_WRITE,
  ENOSPC: exitCodes.CANNOT_WRITE,
  EROFS: exitCodes.CANNOT_WRITE,
  NOT_FOUND: exitCodes.NO_INPUT,
  PERMISSION_DENIED: exitCodes.NO_INPUT,
  LOCKED: exitCodes.CANNOT_WRITE,
  STORAGE_FULL: exitCodes.CANNOT_WRITE,
  IO_ERROR: exitCodes.DISK_FAILED,
};

const systemHints: Partial<Record<string, string>> = {
  ENOENT: "Check the path.",
  EISDIR: "Name a file, not a directory.",
  ENOTDIR: "Name a directory, not a file.",
  EACCES: "Check who may read and write it.",
  EADDRINUSE: "Another program listens there; choose another with --port.",
  ADDRESS_IN_USE: "Another program listens there; choose another with --port.",
  ADDRESS_NOT_AVAILABLE: "This machine has no such address; check --host.",
  NOT_FOUND: "Check the path.",
  PERMISSION_DENIED: "Check who may read and write it.",
  STORAGE_FULL: "The disk is full; free some space.",
  LOCKED: "A broker uses this directory; stop it first. A second broker needs its own --data-dir.",
  ENOSPC: "The disk is full; free some space.",
};

/**
 * Returns the details that the causes of `error` add: the first new reason, and the first remedy.
 */
function deeperCause(error: MillraceError): Pick<ErrorDescription, "cause" | "hint"> {
  let found: string | undefined;
  let hint: string | undefined;
  for (let { cause } = error as Error; cause instanceof Error; { cause } = cause) {
    if (isMillraceError(cause)) {
      found ??= error.message.includes(cause.reason) ? undefined : cause.reason;
      hint ??= hints[cause.code];
    } else {
      hint ??= systemHints[systemErrorCode(cause) ?? portErrorCode(cause) ?? ""];
    }
  }
  return { cause: found, hint };
}

/** Never throws; text from outside is escaped. */
export function describeError(error: unknown): ErrorDescription {
  if (error instanceof CliError) {
    const { code, exitCode, hint, message } = error;
    return { code, message, cause: undefined, hint, exitCode };
  }
  if (isMillraceError(error)) {
    const { cause, hint } = deeperCause(error);
    return {
      code: error.code,
      message: error.reason,
      cause,
      hint: hints[error.code] ?? hint,
      exitCode: exitCodeOf(error.code, error.retriable),
    };
  }
  const code = systemErrorCode(error) ?? portErrorCode(error);
  const message = error instanceof Error ? error.message : String(error);
  if (code !== undefined) {
    return {
      code,
      message: printable(message.replace(`${code}: `, ""), 500),
      cause: undefined,
      hint: systemHints[code],
      exitCode: systemExitCodes[code] ?? exitCodes.FAILURE,
    };
  }
  return {
    code: "UNEXPECTED",
    message: printable(message, 500),
    cause: undefined,
    hint: "This is a defect of Millrace; MILLRACE_DEBUG=1 shows where it happened.",
    exitCode: exitCodes.FAILURE,
  };
}
