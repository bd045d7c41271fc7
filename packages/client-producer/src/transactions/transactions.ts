// Transactions: what a callback sends is held until it returns, then stored, then committed. So a
// transaction is open for milliseconds, and a callback that throws leaves nothing behind.

import {
  type AppendedRecord,
  type AppendTarget,
  abortedError,
  abortSignal,
  Closing,
  type Duration,
  demandGuarantees,
  duration,
  IdleTimer,
  integerFrom,
  type OptionTable,
  optional,
  readOptions,
  rule,
  type TransactionAppendOptions,
  warnerOf,
  watchCallback,
  withDefault,
} from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike, CompressionCodec } from "@millrace/runtime";
import { argumentError } from "../batches/delivery-errors.js";
import type { ClusterPort } from "../cluster-port.js";
import { codecOf } from "../intake/compression-option.js";
import type { ProducerRecord } from "../producer-record.js";
import { CommitQueue } from "./commit-queue.js";
import { CommitSemaphore } from "./commit-semaphore.js";
import { type AroundSend, HeldRecords } from "./held-records.js";
import type { Committed } from "./shared-commit.js";
import type { StoreOptions } from "./store-options.js";
import type {
  OnDuplicate,
  TransactionDuplicate,
  UncheckedRecord,
} from "./transaction-duplicates.js";
import { nothingCommitted } from "./transaction-errors.js";
import { TransactionStore } from "./transaction-store.js";

/** The part of a transaction that sends. */
export interface Transaction {
  /**
   * Adds a record. The client sends it after the callback returns, and the transaction's promise
   * reports any failure.
   * @throws MillraceError `INVALID_ARGUMENT` when something does not fit, or the callback has
   *   returned; `BUFFER_FULL` beyond 16 MiB
   */
  send(record: ProducerRecord): void;
}

/** The argument of a transaction's callback. */
export interface TransactionScope extends Transaction {
  /**
   * Cancels the delayed record with this id when the transaction commits, unless its delivery has
   * begun by then. A delayed record with that id that follows in the transaction acts as with `replace`.
   */
  cancel(record: { readonly topic: string; readonly recordId: string }): void;
}

/** A scope that also reports on the committed transaction. */
export interface ReportingTransaction extends TransactionScope {
  /** The records that were dropped for their ids. The list is filled before `transaction()` resolves. */
  readonly duplicates: readonly TransactionDuplicate[];
}

/** The scope that `transaction()` passes. */
export interface KeyedTransaction extends ReportingTransaction {
  /** True if the keys had all its `appendId`s, so that nothing was stored; else absent. It is set before `transaction()` resolves. */
  readonly duplicate?: boolean | undefined;
  /** The delayed records whose ids the broker could not check; else absent. It is set before `transaction()` resolves. */
  readonly unchecked?: readonly { readonly topic: string; readonly recordId: string }[] | undefined;
  /**
   * Adds records for a key from `client.key`. The transaction fails with `VERSION_CONFLICT` unless the
   * key has the expected version. A key that the transaction has already written needs `"any"`.
   * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_RECORD`, `BUFFER_FULL`
   */
  append<Value, Given extends Value>(
    key: AppendTarget<Value>,
    records: AppendedRecord<Given> | readonly AppendedRecord<Given>[],
    options: TransactionAppendOptions,
  ): void;
}

/** Options of `transaction()`. Times are in milliseconds. */
export interface TransactionOptions {
  /**
   * Time limit from the first stored record to the commit, after which the broker aborts the
   * transaction. Default: 10,000 without progress. While no broker responds, the client retries as
   * long as `send` does.
   */
  readonly timeoutMs?: Duration | undefined;
  /** Aborts the transaction, unless its commit has been requested. */
  readonly signal?: AbortSignalLike | undefined;
  /** The compression codec, as for a producer. A topic's limit applies after compression. Default `"none"`. */
  readonly compression?: CompressionCodec | undefined;
}

/** How long a commit is retried after its callback. It equals the default `deliveryTimeoutMs`. */
const COMMIT_RETRY_TIMEOUT_MS = 120_000;

const CALLBACK = { name: "the callback of transaction()", consequence: "its records are not sent" };

const transactionOptions = {
  timeoutMs: withDefault(duration(integerFrom(1, 900_000)), 10_000),
  signal: optional(abortSignal),
  compression: optional(rule<CompressionCodec>("a codec", () => true)),
} satisfies OptionTable<TransactionOptions>;

const mayRepeat = (error: unknown): boolean =>
  isMillraceError(error) && error.retriable && error.details["definite"] === true;

export class Transactions {
  readonly #client: ClusterPort;
  /** A transaction enters it after its callback, which may wait for another transaction. */
  readonly #commits: CommitQueue;
  readonly #running = new Set<Promise<unknown>>();
  readonly #aroundSend: AroundSend | undefined;

  constructor(client: ClusterPort, aroundSend?: AroundSend) {
    this.#aroundSend = aroundSend;
    this.#client = client;
    const store = new TransactionStore(client);
    this.#commits = new CommitQueue({
      clock: client.runtime.clock,
      store,
      semaphore: new CommitSemaphore(),
    });
  }

  /**
   * Runs `callback` and commits what it sent: readers see all of it, or nothing. Resolves with what
   * the callback returned.
   * @throws what the callback throws; nothing is sent then. MillraceError as `Producer.send`;
   *   `isDefinite(error)` returns whether the transaction is surely rolled back.
   *   `TRANSACTION_ABORTABLE`: the brokers did that; run it again.
   */
  async run<T>(
    callback: (transaction: KeyedTransaction) => T | Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    const running = this.#run(callback, options);
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  async #run<T>(
    callback: (transaction: KeyedTransaction) => T | Promise<T>,
    options: TransactionOptions,
  ): Promise<T> {
    if (typeof callback !== "function") {
      throw argumentError("transaction: expected a function that gets the transaction, and sends");
    }
    demandGuarantees(options);
    const warn = warnerOf(this.#client.runtime.logger);
    const {
      compression: codec,
      signal,
      timeoutMs,
    } = readOptions(options, transactionOptions, {}, warn);
    const compression = codecOf(codec, this.#client.runtime.compute);
    if (signal?.aborted) {
      throw nothingCommitted(abortedError(signal));
    }
    const held = new HeldRecords(this.#client.runtime, this.#aroundSend);
    const duplicates: TransactionDuplicate[] = [];
    const { append, cancel, send } = held;
    const scope: KeyedTransaction & { duplicate?: boolean; unchecked?: UncheckedRecord[] } = {
      send,
      append,
      cancel,
      duplicates,
    };
    const onDuplicate: OnDuplicate = (found) => {
      if ("differs" in found) {
        duplicates.push(found);
      } else {
        scope.unchecked ??= [];
        scope.unchecked.push(found);
      }
    };
    try {
      const result = await watchCallback(callback(scope), this.#client.runtime, CALLBACK);
      held.end();
      await held.whenWrapped();
      if (held.records.length > 0) {
        const isIdleTimeout = options.timeoutMs === undefined;
        const outcome = await this.#commit(held, {
          signal,
          timeoutMs,
          isIdleTimeout,
          onDuplicate,
          compression,
          compressToFit: false,
        });
        if (outcome === "duplicate") {
          scope.duplicate = true;
        }
      }
      return result;
    } finally {
      held.end();
    }
  }

  /** Stores the records again if they were rolled back while the process was frozen. */
  async #commit(held: HeldRecords, options: Omit<StoreOptions, "giveUpAtMs">): Promise<Committed> {
    const { clock } = this.#client.runtime;
    for (let leftMs = Math.max(COMMIT_RETRY_TIMEOUT_MS, options.timeoutMs); ;) {
      const giveUpAtMs = clock.monotonicMs() + leftMs;
      const timer = new IdleTimer(clock, leftMs);
      try {
        const { bytes, records } = held;
        return await this.#commits.commit({ bytes, records, options: { ...options, giveUpAtMs } });
      } catch (error) {
        leftMs = timer.remainingMs;
        if (!(options.isIdleTimeout && timer.wasFrozen && leftMs > 0 && mayRepeat(error))) {
          throw error;
        }
      } finally {
        timer.cancel();
      }
    }
  }

  /** Waits until those that run are over, for at most `timeoutMs`. */
  async close(options: { readonly timeoutMs?: Duration | undefined } = {}): Promise<void> {
    const closing = new Closing(this.#client.runtime.clock, "transactions").begin(options);
    await closing.wait(Promise.allSettled(this.#running));
  }
}
