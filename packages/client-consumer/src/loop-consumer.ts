// The public API of a consumer: an async iterable of records.

import type { ConsumerIterationOptions } from "./bounds/until.js";
import type { ConsumerBatch } from "./consumer-batch.js";
import type { ConsumerConstructorOptions } from "./consumer-config.js";
import { ConsumerControls } from "./consumer-controls.js";
import { ConsumerCore } from "./consumer-core.js";
import type { ConsumerRecord } from "./consumer-record.js";
import { BatchIteration, RecordIteration } from "./reading/iterators.js";
import type { PollOptions } from "./reading/poller.js";

/** A consumer without `run`: it has the loops and the positions, and leaves a page's bundle smaller. */
export class LoopConsumer extends ConsumerControls implements AsyncIterable<ConsumerRecord> {
  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: ConsumerConstructorOptions) {
    super((owner) => new ConsumerCore(options, owner));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord> {
    return this.records();
  }

  /**
   * Yields the records one by one, in order within each partition. A record counts as processed
   * when the loop asks for the next one.
   *
   * The loop waits for new records until the consumer closes. With `until` it ends by itself, and
   * the next loop continues where it ended. It throws `CLOSED` if the consumer closes before that.
   * @example
   * ```ts
   * for await (const record of consumer.records({ until: "end" })) {
   *   console.log(record.offset, record.text());
   * }
   * ```
   */
  records(options: ConsumerIterationOptions = {}): AsyncIterableIterator<ConsumerRecord> {
    const core = LoopConsumer.coreOf(this);
    return new RecordIteration(core.delivery, core.readLoopOptions(options));
  }

  /** Iterates over the batches as producers wrote them, which is cheaper for many records. */
  batches(options: ConsumerIterationOptions = {}): AsyncIterableIterator<ConsumerBatch> {
    const core = LoopConsumer.coreOf(this);
    return new BatchIteration(core.delivery, core.readLoopOptions(options));
  }

  /**
   * Resolves with up to `maxRecords` records as soon as there are any, or with none after `timeoutMs`.
   * They count as processed at the next `poll` or at `commit()`, and never by a `close` or a rebalance.
   * So after a failure, try the same list again or close the consumer.
   * @throws MillraceError what ends a loop; `CLOSED` once a closed consumer has given an empty list
   * @example
   * ```ts
   * const records = await consumer.poll({ timeoutMs: "1s", maxRecords: 100 });
   * console.log(records.map((record) => record.text()));
   * ```
   */
  poll(options: PollOptions = {}): Promise<ConsumerRecord[]> {
    return LoopConsumer.coreOf(this).poller.poll(options);
  }
}
