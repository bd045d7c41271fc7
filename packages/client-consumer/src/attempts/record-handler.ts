// The handler that `run` calls for each record, and its context.

import type { AppendedRecord, AppendTarget, TransactionAppendOptions } from "@millrace/client-core";
import { type ProducerRecord, rule } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";

/** The second argument of a handler. */
export interface RecordContext {
  /**
   * Aborts when the handler should stop. A handler that has taken its signal, and then returns or
   * throws after the abort, has not finished: its record is delivered again. `reason.details.event`
   * is `"rebalance"`, `"lost"`, `"close"`, `"timeout"` or `"removed"`.
   */
  readonly signal: PlatformAbortSignal;
  /** 1 when the record is tried for the first time. */
  readonly attempt: number;
}

/** The platform's own `AbortSignal` where its types are known. */
export type PlatformAbortSignal = typeof globalThis extends {
  AbortSignal: { prototype: infer Signal };
}
  ? Signal
  : AbortSignalLike;

/** The second argument of a handler in a transactional run. */
export interface RecordTransaction extends RecordContext {
  /**
   * Adds a record, which is committed together with the position of the handler's own. A handler
   * that throws has sent nothing.
   * @throws MillraceError `INVALID_ARGUMENT` when something does not fit, or the handler has
   *   returned; `BUFFER_FULL` beyond 16 MiB
   */
  readonly send: Send;
}

/** A `RecordTransaction` that also cancels delayed records. */
export interface RecordTransactionScope extends RecordTransaction {
  /**
   * Cancels the delayed record with this id when the transaction commits, unless its delivery has
   * begun by then. A later `send` in the transaction may use the id again.
   */
  readonly cancel: Cancel;
}

/** The second argument of a handler in a transactional run, with all that it can do. */
export interface KeyedRecordTransaction extends RecordTransactionScope {
  /**
   * Adds records for a key from `client.key`. The handler's record is finished only with their commit,
   * and a `VERSION_CONFLICT` fails this attempt. If all its `appendId`s are stored, its output is dropped.
   * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_RECORD`, `BUFFER_FULL`
   */
  readonly append: Append;
}

export type Append = <Value, Given extends Value>(
  key: AppendTarget<Value>,
  records: AppendedRecord<Given> | readonly AppendedRecord<Given>[],
  options: TransactionAppendOptions,
) => void;
export type Cancel = (record: { readonly topic: string; readonly recordId: string }) => void;
export type Send = (record: ProducerRecord) => void;

/** Called for each record of a transactional run; what it returns is awaited. */
export type TransactionHandler<Scope = RecordTransaction> = (
  record: ConsumerRecord,
  tx: Scope,
) => unknown;

/** Called for each record; what it returns is awaited. */
export type RecordHandler = (record: ConsumerRecord, context: RecordContext) => unknown;

/** Called for each list of `runBatches`, which is never empty; what it returns is awaited. */
export type ListHandler<Item = ConsumerRecord> = (
  records: Item[],
  context: RecordContext,
) => unknown;

/**
 * Called for each attempt to process a record. It does `work`, and returns or throws what that
 * does: the place for tracing.
 */
export type AroundAttempt = (
  attempt: {
    readonly record: ConsumerRecord;
    /** All records of a list, whose first is `record`. */
    readonly list?: readonly ConsumerRecord[];
    /** The id of a queue's job. */
    readonly jobId?: string;
    /** 1 for the first. */
    readonly attempt: number;
    /** The consumer group, if there is one. */
    readonly group: string | undefined;
  },
  work: () => unknown,
) => unknown;

export const handlerOption = rule<RecordHandler>(
  "a function, as in run(async (record) => { ... })",
  (value) => typeof value === "function",
);

export const listHandlerOption = rule<ListHandler>(
  "a function, as in runBatches(async (records) => { ... })",
  (value) => typeof value === "function",
);
