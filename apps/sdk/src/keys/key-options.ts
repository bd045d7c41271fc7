// The options and results of a key's calls, and the checks of what users pass.

import {
  abortSignal,
  type Duration,
  duration,
  integerFrom,
  optional,
  readOptions,
  rule,
  type Warn,
  withDefault,
  writeHints,
} from "@millrace/client-core";
import type {
  Expectation,
  ProducerRecord,
  TransactionAppendOptions,
} from "@millrace/client-producer";
import {
  expectationProblem,
  keyLimits,
  MillraceError,
  NO_VERSION,
  recordIdProblem,
  versionProblem,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { type OnInvalid, onInvalidOption } from "../typed/typed-consumer.js";

/** The options of a key's calls that wait for a broker. */
export interface KeyCallOptions {
  /** Ends the wait with `ABORTED`. */
  readonly signal?: AbortSignalLike | undefined;
  /** How long the client tries, through failovers and open transactions. Default 120,000. */
  readonly timeoutMs?: Duration | undefined;
}

/** The option of a key's reads on a typed topic. */
export interface KeyDecodingOptions {
  /**
   * The response to a record that does not fit the types. `"fail"`, the default, throws `INVALID_RECORD`.
   * `"skip"`, or a function, leaves the record out. A result's `version` still covers it.
   */
  readonly onInvalid?: OnInvalid | undefined;
}

/** Options of `KeyLog.read`. */
export interface KeyReadOptions extends KeyCallOptions, KeyDecodingOptions {
  /** Reads only the records behind this version. Default: all. */
  readonly after?: string | undefined;
  /** The most records. Without it, a history of more than 32 MiB fails with `HISTORY_TOO_LARGE`. */
  readonly limit?: number | undefined;
  /** Reads only this many of the newest records, still oldest first. It excludes `after` and `limit`. */
  readonly last?: number | undefined;
  /** Reads only the records in front of this version's record. It excludes `after` and `limit`. */
  readonly before?: string | undefined;
}

/** Options of `KeyLog.append`. */
export interface KeyAppendOptions extends KeyCallOptions, Expectation {
  /**
   * Your own name for the append, up to 256 bytes. While the key has the append with this name,
   * another one stores nothing, and gets that append's version with `duplicate: true`.
   */
  readonly appendId?: string | undefined;
}

/** Options of `KeyLog.watch`. */
export interface KeyWatchOptions extends KeyDecodingOptions {
  /** Begins behind this version. Default: at the key's first record. */
  readonly after?: string | undefined;
  /** Ends the loop. */
  readonly signal?: AbortSignalLike | undefined;
}

/** A record of a key, with the version that the key had after it. */
export type Versioned<Record> = Record & {
  readonly version: string;
  /** The id of the append that this record has ended. `append` makes one up if it gets none. */
  readonly appendId?: string | undefined;
};

/** The result of `KeyLog.read`. */
export interface KeyHistory<Record> {
  /** The committed records, oldest first. */
  readonly records: Versioned<Record>[];
  /** The version of the last record; without one, that of the key. */
  readonly version: string;
  /** Whether the read has ended before the key's last record. Continue with `after: version`. */
  readonly hasMore: boolean;
  /** Whether retention, a trim, compaction or a repair can have removed records of the range. */
  readonly mayBeIncomplete: boolean;
  /** With `last` or `before`: whether the key has earlier records. Continue with the first record's version as `before`. */
  readonly hasEarlier?: boolean;
  /** True if a switch-over has moved the topic to another cluster, which may have newer records; else absent. */
  readonly mayBeOutdated?: boolean;
}

/** The result of `KeyLog.latest`. */
export interface KeyLatest<Record> {
  /** The key's last record, which may be a tombstone; undefined if the key has none. */
  readonly record: Versioned<Record> | undefined;
  /** The key's version: `"none"` without a record. */
  readonly version: string;
  /** True if retention, a trim or a repair can have removed the key's last record; else absent. */
  readonly mayBeIncomplete?: boolean;
  /** True if a switch-over has moved the topic to another cluster, which may have newer records; else absent. */
  readonly mayBeOutdated?: boolean;
}

/** The result of `KeyLog.append`. */
export interface KeyAppended {
  /** The key's version after the append. */
  readonly version: string;
  /** Present with an `appendId`: whether it was stored before, by another call or by an attempt whose response was lost. */
  readonly duplicate?: boolean;
}

const CALL_TIMEOUT_MS_DEFAULT = 120_000;
/** The fields of a producer's record that an append cannot honour, each with the reason. */
const refusedFields = {
  recordId: "name the whole append with the option appendId",
  delayMs: "a version cannot be checked for a later time; use producer.send",
  deliverAt: "a version cannot be checked for a later time; use producer.send",
  ttlMs: "a key's history skips no record; use producer.send",
} as const;

const text = rule<string>("a string", (value) => typeof value === "string");
const checkedLater = optional(rule<unknown>("anything", () => true));
const signal = optional(abortSignal);

const callOptions = {
  signal,
  timeoutMs: withDefault(duration(integerFrom(1, 0x7fffffff)), CALL_TIMEOUT_MS_DEFAULT),
};
export const latestOptions = { ...callOptions, onInvalid: onInvalidOption };
export const watchOptions = { signal, onInvalid: onInvalidOption, after: checkedLater };
export const readKeyOptions = {
  ...latestOptions,
  after: checkedLater,
  before: checkedLater,
  last: optional(integerFrom(1, 0x7fffffff)),
  limit: optional(integerFrom(1, 0x7fffffff)),
};
export const appendOptions = { ...callOptions, expect: checkedLater, appendId: optional(text) };

const invalidArgument = (message: string): MillraceError =>
  new MillraceError("INVALID_ARGUMENT", message, { fatal: false, details: { definite: true } });

function checkedVersion(name: string, version: unknown, key: Uint8Array): string | undefined {
  if (version === undefined) {
    return undefined;
  }
  const problem =
    typeof version === "string"
      ? versionProblem(version, key)
      : "expected a version, which is a string";
  if (problem !== undefined) {
    throw invalidArgument(`${name}: ${problem}`);
  }
  return version as string;
}

export const checkedAfter = (after: unknown, key: Uint8Array): string =>
  checkedVersion("after", after, key) ?? NO_VERSION;

/** The part of a history that a read asks for. */
export interface KeyRange {
  readonly isBackward: boolean;
  /** The version next to the first record in that direction; undefined at the history's start or end. */
  readonly from: string | undefined;
  readonly count: number | undefined;
}

export function checkedRange(
  given: Pick<KeyReadOptions, "last" | "limit"> & Record<"after" | "before", unknown>,
  key: Uint8Array,
): KeyRange {
  const { after, before, last, limit } = given;
  if (last === undefined && before === undefined) {
    return { isBackward: false, from: checkedVersion("after", after, key), count: limit };
  }
  if (after !== undefined || limit !== undefined) {
    throw invalidArgument(
      "last and before read from the end, and after and limit from the start; pass only one pair",
    );
  }
  return { isBackward: true, from: checkedVersion("before", before, key), count: last };
}

export function checkedExpect(expect: unknown, key: Uint8Array): string {
  const problem =
    typeof expect === "string"
      ? expectationProblem(expect, key)
      : 'expected the version from a read, "none" for a key without records, or "any" for no check';
  if (problem !== undefined) {
    throw invalidArgument(`expect: ${problem}`);
  }
  return expect as string;
}

const transactionAppendOptions = { expect: checkedLater, appendId: optional(text) };

/** Options of neighbouring calls, each with what to do instead. */
export const appendHints = { ...writeHints, ...refusedFields };

export function optionsInTransaction(
  options: TransactionAppendOptions | undefined,
  key: Uint8Array,
  warn: Warn,
): TransactionAppendOptions {
  const { appendId, expect } = readOptions(
    options ?? {},
    transactionAppendOptions,
    appendHints,
    warn,
  );
  checkAppendId(appendId);
  return { appendId, expect: checkedExpect(expect, key) };
}

export function checkAppendId(appendId: string | undefined): void {
  const problem = appendId === undefined ? undefined : recordIdProblem(appendId);
  if (problem !== undefined) {
    throw invalidArgument(`appendId: ${problem}`);
  }
}

/** Returns one record or several as a list, with only the fields that an append takes. */
export function appendedList(given: unknown): ProducerRecord[] {
  const list: unknown[] = Array.isArray(given) ? given : [given];
  if (list.length === 0 || list.length > keyLimits.recordsPerRequest) {
    const remedy = list.length === 0 ? "; skip the append if there is nothing to store" : "";
    throw invalidArgument(
      `records: expected 1 to ${keyLimits.recordsPerRequest} records, got ${list.length}${remedy}`,
    );
  }
  return [...list].map((item, index) => {
    if (typeof item !== "object" || item === null || !("value" in item)) {
      throw invalidArgument(
        `records[${index}]: expected { value }; write append({ value: event }, ...)`,
      );
    }
    const record = item as ProducerRecord;
    if ("offset" in record) {
      // A record that was read brings its content, and not its place.
      return {
        value: record.value,
        headers: record.headers,
        timestamp: record.timestamp,
      } as typeof record;
    }
    for (const name of ["topic", "key", "partition"] as const) {
      if (record[name] !== undefined) {
        throw invalidArgument(`records[${index}].${name}: client.key has set it; leave it out`);
      }
    }
    for (const name of ["recordId", "delayMs", "deliverAt", "ttlMs"] as const) {
      if (record[name] !== undefined) {
        throw invalidArgument(`records[${index}].${name}: ${refusedFields[name]}`);
      }
    }
    // A producer would advise recordId for these.
    const misnamed = ["id", "jobId", "deduplication"].find(
      (name) => !["undefined", "function"].includes(typeof Object(record)[name]),
    );
    if (misnamed !== undefined) {
      throw invalidArgument(
        `records[${index}].${misnamed}: unknown field, which drops no repeats; ${refusedFields.recordId}, or leave ${misnamed} out`,
      );
    }
    return record;
  });
}
