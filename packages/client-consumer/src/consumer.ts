// The whole consumer: its loops, and `run` and `runBatches` for handlers.

import { warnerOf } from "@millrace/client-core";
import {
  handlerOption,
  type KeyedRecordTransaction,
  type ListHandler,
  listHandlerOption,
  type RecordHandler,
  type TransactionHandler,
} from "./attempts/record-handler.js";
import { type RunBatchesOptions, readBatchOptions } from "./batch-options.js";
import { LoopConsumer } from "./loop-consumer.js";
import { Run } from "./processing/run.js";
import {
  type RunOptions,
  readRunOptions,
  type TransactionalRunOptions,
} from "./processing/run-options.js";

/**
 * Reads records as an async iterable, one loop at a time. The consumer prefetches while a loop
 * runs, and handles lost connections and leader changes. Only an error with `fatal: true` ends a
 * loop. After `break`, a new loop continues after the last delivered record.
 */
export class Consumer extends LoopConsumer {
  /**
   * Calls `handler` for each record, up to `concurrency` at a time, in order per partition or key.
   * The promise resolves when the consumer closes or `options.signal` aborts.
   *
   * If the handler throws, the record is tried again as `retry` says. After its last failure it
   * goes to the `deadLetter` topic. Without that option, the promise rejects once the other running
   * handlers have finished. The next run then starts at the processed position, so records that
   * finished out of order repeat. A group member releases its partitions if no run starts within 5
   * seconds.
   *
   * Do not await `close()` inside a handler, because `close()` waits for the running handlers.
   * @throws MillraceError `INVALID_CONFIG_VALUE` for a wrong option, `INVALID_ARGUMENT` while
   *   another loop or run is under way, or the error that ended the reading
   * @example
   * ```ts
   * await consumer.run((record) => charge(record.json()), {
   *   retry: { attempts: 5 },
   *   deadLetter: "orders-dead",
   * });
   * ```
   */
  run(
    handler: TransactionHandler<KeyedRecordTransaction>,
    options: TransactionalRunOptions,
  ): Promise<void>;
  run(handler: RecordHandler, options?: RunOptions): Promise<void>;
  async run(
    handler: RecordHandler | TransactionHandler<KeyedRecordTransaction>,
    options: RunOptions = {},
  ): Promise<void> {
    await LoopConsumer.coreOf(this).run((context) => {
      const config = readRunOptions(options, warnerOf(context.runtime.logger));
      return new Run(context, handlerOption(handler, "handler"), config);
    });
  }

  /**
   * Calls `handler` with lists of records, as for an insert in bulk. A list has records of one
   * partition, in order. It starts when it has `maxRecords`, or after `lingerMs`.
   *
   * It has the rules of `run`: a list is done when its handler returns, and a failed one is tried
   * again as `retry` says. With `deadLetter`, it is then halved repeatedly, and only records that
   * fail alone become dead letters. With `until`, the promise resolves at that bound, after the commit.
   * @throws MillraceError what `run` throws; with `until`, `CLOSED` or `ABORTED` if it is stopped early
   * @example
   * ```ts
   * await consumer.runBatches((records) => console.log(records.length), { until: "end" });
   * ```
   */
  async runBatches(handler: ListHandler, options: RunBatchesOptions = {}): Promise<void> {
    const core = LoopConsumer.coreOf(this);
    await core.run((context) => {
      const { until, ...config } = readBatchOptions(options, warnerOf(context.runtime.logger));
      const createBound = until && (() => core.createBound(until));
      return new Run(context, listHandlerOption(handler, "handler"), { ...config, createBound });
    });
  }
}
