// The public consumer: an async iterable of records, with its positions. Wires the parts together
// and decides what an error of a partition means for the consumer.

import { warnerOf } from "@millrace/client-core/internal";
import type { MillraceError, Offset, TopicPartition } from "@millrace/protocol";
import type { ClusterPort } from "./cluster-port.js";
import type { ConsumerBatch } from "./consumer-batch.js";
import {
  type ConsumerConfig,
  type ConsumerConstructorOptions,
  readConsumerOptions,
  startPosition,
} from "./consumer-config.js";
import { type ConsumerEvents, EventListeners } from "./consumer-events.js";
import type { ConsumerRecord } from "./consumer-record.js";
import { Fetcher } from "./fetching/fetcher.js";
import { PrefetchBuffer } from "./fetching/prefetch-buffer.js";
import { matchesPattern } from "./group-options.js";
import { type CommittedPosition, noGroup } from "./groups/committer.js";
import { Group } from "./groups/group.js";
import { ChosenPartitions } from "./partitions/assignment.js";
import { type ConsumerHealth, summarize } from "./partitions/consumer-health.js";
import {
  lagOf,
  type PartitionLag,
  type PartitionOffset,
  queryEndOffsets,
} from "./partitions/offset-query.js";
import { fatalError, mayPass } from "./partitions/partition-failure.js";
import type { PartitionState } from "./partitions/partition-state.js";
import { Pauses } from "./partitions/pauses.js";
import type { StartPosition } from "./partitions/start-lookup.js";
import { Subscription } from "./partitions/subscription.js";
import type { RecordHandler, TransactionHandler } from "./processing/record-handler.js";
import { Run } from "./processing/run.js";
import { settled } from "./processing/run-end.js";
import type { RunOptions, TransactionalRunOptions } from "./processing/run-options.js";
import { Readiness } from "./readiness.js";
import { BatchReader } from "./reading/batch-reader.js";
import { Delivery, type IterationOptions } from "./reading/delivery.js";
import { BatchIteration, RecordIteration } from "./reading/iterators.js";

/**
 * Reads records as an async iterable, one loop at a time. The consumer prefetches while a loop
 * runs, and handles lost connections and leader changes. Only an error with `fatal: true` ends a
 * loop. After `break`, a new loop continues after the last delivered record.
 */
export class Consumer implements AsyncIterable<ConsumerRecord>, AsyncDisposable {
  readonly #client: ClusterPort;
  readonly #ownsClient: boolean;
  readonly #config: ConsumerConfig;
  readonly #events: EventListeners;
  readonly #buffer: PrefetchBuffer;
  readonly #reader: BatchReader;
  readonly #delivery: Delivery;
  readonly #subscription: Subscription;
  readonly #group: Group | undefined;
  readonly #fetcher: Fetcher;
  readonly #readiness: Readiness;
  #run: { readonly run: Run; readonly done: Promise<void> } | undefined;
  readonly #pauses = new Pauses();
  #hasStarted = false;
  #closing: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: ConsumerConstructorOptions) {
    const { client, ownsClient, config } = readConsumerOptions(options);
    this.#client = client;
    this.#ownsClient = ownsClient;
    this.#config = config;
    const { runtime } = this.#client;
    const isReady = (): boolean => this.#subscription.isReady;
    this.#readiness = new Readiness({ clock: runtime.clock, isReady });
    this.#events = new EventListeners(runtime, () => this.health());
    this.#buffer = new PrefetchBuffer(this.#config);
    this.#reader = new BatchReader({
      ...this.#config,
      compute: runtime.compute,
      buffer: this.#buffer,
      groupId: config.group?.id,
      onGap: (gap) => this.#events.tellGap(gap),
    });
    this.#delivery = new Delivery({
      reader: this.#reader,
      clock: runtime.clock,
      warn: warnerOf(runtime.logger),
      onDemand: () => {
        this.#group?.membership.readerCame();
        this.#start();
      },
      checkSession: () => this.#group?.checkSession(),
      onTaken: () => this.#fetcher.wake(),
    });
    this.#group = this.#createGroup();
    this.#subscription = new Subscription({
      source: this.#group ?? new ChosenPartitions(this.#config),
      client: this.#client,
      config: this.#config,
      isPaused: (partition) => this.#pauses.has(partition),
      onChanged: () => this.#partitionsChanged(),
      onGap: (gap) => this.#events.tellGap(gap),
      discard: (state) => this.#buffer.discard(state),
      onFatal: (error) => this.#fail(error),
    });
    this.#fetcher = new Fetcher({
      client: this.#client,
      config: this.#config,
      buffer: this.#buffer,
      partitions: () => this.#subscription.states(),
      isActive: () => this.#delivery.isWanted,
      onRecords: () => this.#delivery.notify(),
      onPartitionError: (state, error) => this.#partitionFailed(state, error),
      onStaleMetadata: () => this.#subscription.update(),
    });
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord> {
    return this.records();
  }

  /** Iterates over single records. */
  records(options: IterationOptions = {}): AsyncIterableIterator<ConsumerRecord> {
    return new RecordIteration(this.#delivery, options);
  }

  /** Iterates over the batches as producers wrote them, which is cheaper for many records. */
  batches(options: IterationOptions = {}): AsyncIterableIterator<ConsumerBatch> {
    return new BatchIteration(this.#delivery, options);
  }

  /**
   * Calls `handler` for each record, up to `concurrency` at a time, in order per partition or key.
   * The promise resolves when `options.signal` aborts or the consumer closes. `close()` waits for
   * running handlers, so a handler must not await it. A final failure without `deadLetter` rejects
   * the promise once the other handlers finish. The next run starts at the processed position, so
   * records that finished out of order repeat. A group member releases its partitions if no run
   * starts within 5 seconds.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `INVALID_ARGUMENT` while a loop is under way,
   *   what ends a loop
   */
  run(handler: TransactionHandler, options: TransactionalRunOptions): Promise<void>;
  run(handler: RecordHandler, options?: RunOptions): Promise<void>;
  async run(handler: RecordHandler | TransactionHandler, options: RunOptions = {}): Promise<void> {
    const run = new Run(
      {
        runtime: this.#client.runtime,
        delivery: this.#delivery,
        journal: this.#group?.positions,
        config: this.#config,
        onFailed: (failure) => this.#events.tell("failed", failure),
        onRejected: () => this.#group?.membership.readerFailed(),
        rewind: (state) => this.#rewind(state),
      },
      handler as RecordHandler,
      options,
    );
    const done = run.execute();
    if (this.#run !== undefined) {
      // Refused: one at a time.
      return done;
    }
    this.#run = { run, done };
    await done.finally(() => {
      this.#run = undefined;
    });
  }

  /**
   * Resolves when every partition's start is known: with `from: "latest"`, records sent after that are read.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` and other fatal errors; `CLOSED`
   */
  ready(): Promise<void> {
    this.#start();
    return this.#readiness.wait();
  }

  /** Returns the assigned partitions. The list is complete once `ready()` has resolved. */
  partitions(): TopicPartition[] {
    return [...this.#subscription.states()].map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Returns the offset of the next record to deliver; undefined while the start is unknown or
   * another member owns the partition.
   */
  position(topic: string, partition: number): Offset | undefined {
    const state = this.#stateIfHeld({ topic, partition });
    return state?.isStarted ? state.position : undefined;
  }

  /**
   * Returns the offset after the last processed record; undefined while the start is unknown or
   * another member owns the partition.
   */
  processedPosition(topic: string, partition: number): Offset | undefined {
    const state = this.#stateIfHeld({ topic, partition });
    return state?.isStarted ? state.processedPosition : undefined;
  }

  /** Returns the offset of the next record to deliver, for each partition whose start is known. */
  positions(): Required<PartitionOffset>[] {
    return this.#offsets(({ position }) => position);
  }

  /**
   * Returns the positions at which to resume without loss or repetition. Pass them as `partitions`,
   * or each to `seek`.
   */
  processedPositions(): Required<PartitionOffset>[] {
    return this.#offsets(({ processedPosition }) => processedPosition);
  }

  /**
   * Moves the position in a partition, and drops its prefetched records. The current record does
   * not affect the new position.
   * @throws MillraceError `INVALID_ARGUMENT` for a partition that is not read,
   *   `INVALID_CONFIG_VALUE`
   */
  seek(topic: string, partition: number, to: Offset | StartPosition): void {
    const start = startPosition(typeof to === "number" ? { offset: to } : to, "to");
    this.#restart(this.#subscription.state(topic, partition), start);
    if (this.#readiness.recover({ topic, partition })) {
      this.#delivery.recover();
    }
    this.#wakeAll();
  }

  /**
   * Pauses these partitions until `resume`, and keeps their prefetched records. Without an argument
   * it pauses all partitions, including those assigned later. In a group, a pause outlasts
   * rebalances.
   * @throws MillraceError `INVALID_ARGUMENT` for a partition that the consumer never reads
   */
  pause(partitions?: readonly TopicPartition[]): void {
    this.#setPaused(true, partitions);
    this.#run?.run.wake();
  }

  /**
   * Resumes these partitions, or all without an argument.
   * @throws MillraceError as `pause`
   */
  resume(partitions?: readonly TopicPartition[]): void {
    this.#setPaused(false, partitions);
    this.#wakeAll();
  }

  /** Returns the paused partitions. */
  paused(): TopicPartition[] {
    return [...this.#subscription.states()]
      .filter((state) => state.isPausedByUser)
      .map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Commits the processed offsets, or these positions, and resolves when the broker has stored
   * them. In a loop, the current record counts as processed from this call on. The consumer also
   * commits in the background, unless `autoCommit` is false.
   * @throws MillraceError `INVALID_ARGUMENT` without a group, or for a partition that is not read;
   *   `FENCED_MEMBER_EPOCH` when another member has a partition by now; what the last attempt threw
   */
  async commit(positions?: readonly (TopicPartition & CommittedPosition)[]): Promise<void> {
    await (this.#group ?? noGroup()).positions.commit(positions);
  }

  /**
   * Returns each partition's end offset: the offset after the last readable record.
   * @throws MillraceError what the request throws
   */
  async endOffsets(): Promise<Required<PartitionOffset>[]> {
    await this.ready();
    try {
      return await queryEndOffsets(this.#client, this.#config, [...this.#subscription.states()]);
    } catch (error) {
      // A leader may have moved. The next call then asks the new one.
      this.#subscription.update();
      throw error;
    }
  }

  /**
   * Returns the lag of each partition.
   * @throws MillraceError as `endOffsets`
   */
  async lag(): Promise<PartitionLag[]> {
    const ends = await this.endOffsets();
    return ends.flatMap((end) => {
      // The partition may have gone while the leaders were asked.
      const state = this.#subscription.find(end.topic, end.partition);
      return state === undefined ? [] : lagOf(end, state.position);
    });
  }

  /**
   * Reports whether each partition is fetching, paused or stalled, and why. The call sends no
   * request. Alert on `stalledMs > 30_000`, and on a `busyMs` that no handler needs.
   */
  health(): ConsumerHealth {
    const own = this.#subscription.health((state) => ({
      ...this.#fetcher.activity(state),
      ...this.#run?.run.activity(state),
    }));
    const partitions = this.#group?.health(own) ?? own;
    return summarize(partitions.map((each) => ({ ...each, ...this.#readiness.end })));
  }

  /** Subscribes to `gap`, `failed`, `stalled` or `recovered`. Returns the unsubscribe function. */
  on<Name extends keyof ConsumerEvents>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.#events.add(name, listener);
  }

  /**
   * Ends loops and fetching. Waits for running handlers, up to `timeoutMs` (default: no limit).
   * Idempotent.
   */
  close(options: { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    this.#closing ??= this.#close(options.timeoutMs);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    this.#delivery.close();
    this.#readiness.close();
    this.#events.close();
    this.#run?.run.end();
    this.#group?.retire();
    // The caller of `run` is told what a handler threw.
    await settled(this.#run?.done, this.#client.runtime, timeoutMs);
    this.#run?.run.abandon();
    this.#fetcher.close();
    await this.#group?.close();
    this.#subscription.close();
    if (this.#ownsClient) {
      await this.#client.close();
    }
  }

  #setPaused(isPaused: boolean, partitions: readonly TopicPartition[] | undefined): void {
    // All partitions are checked before one is changed.
    const states =
      partitions?.map((each) => this.#stateIfHeld(each)) ?? this.#subscription.states();
    this.#pauses.set(isPaused, partitions);
    for (const state of states) {
      if (state !== undefined) {
        state.isPausedByUser = isPaused;
      }
    }
  }

  /**
   * A group moves partitions at any time, so a member may name any partition of its topics.
   * @throws MillraceError `INVALID_ARGUMENT` for other partitions that the consumer does not read
   */
  #stateIfHeld({ partition, topic }: TopicPartition): PartitionState | undefined {
    const { group, topics } = this.#config;
    return group !== undefined && (topics.includes(topic) || matchesPattern(group, topic))
      ? this.#subscription.find(topic, partition)
      : this.#subscription.state(topic, partition);
  }

  #offsets(offsetOf: (state: PartitionState) => Offset): Required<PartitionOffset>[] {
    const started = [...this.#subscription.states()].filter((state) => state.isStarted);
    return started.map((state) => {
      const { topic, topicId, partition } = state;
      return { topic, topicId, partition, offset: offsetOf(state) };
    });
  }

  #start(): void {
    if (!this.#hasStarted && this.#closing === undefined) {
      this.#hasStarted = true;
      void this.#group?.start();
      this.#subscription.update();
    }
    this.#fetcher.wake();
  }

  #restart(state: PartitionState, start: StartPosition): void {
    this.#buffer.discard(state);
    state.restart(start);
    if (!state.isStarted) {
      this.#subscription.update();
    }
  }

  #rewind(state: PartitionState): void {
    if (this.#closing === undefined) {
      this.#restart(state, { offset: state.processedPosition });
      this.#fetcher.interrupt();
    }
  }

  #createGroup(): Group | undefined {
    const { group } = this.#config;
    return (
      group &&
      new Group({
        client: this.#client,
        config: { ...this.#config, group },
        onChanged: () => this.#subscription.update(),
        onHeld: () => {
          this.#readiness.settle();
          this.#wakeAll();
        },
        delivery: this.#delivery,
        states: () => this.#subscription.states(),
        drop: (states) => this.#subscription.drop(states),
        run: () => this.#run?.run,
        onFatal: (error) => this.#fail(error),
      })
    );
  }

  #wakeAll(): void {
    this.#fetcher.interrupt();
    this.#delivery.notify();
    this.#run?.run.wake();
  }

  #partitionsChanged(): void {
    this.#group?.admit();
    this.#readiness.settle();
    this.#fetcher.wake();
  }

  #fail(error: MillraceError): void {
    this.#readiness.fail(error);
    this.#delivery.fail(error);
  }

  #partitionFailed(state: PartitionState, error: MillraceError): void {
    if (error.code === "OFFSET_OUT_OF_RANGE") {
      this.#fetcher.rest(state, error);
      // First everything that was fetched before is handed out; then the broker says it again.
      if (state.position === state.fetchOffset) {
        state.lose();
        this.#subscription.update();
      }
      return;
    }
    const fatal = fatalError(state, error);
    if (fatal !== undefined) {
      this.#fail(fatal);
      return;
    }
    this.#fetcher.rest(state, error);
    if (error.refreshMetadata || mayPass(error)) {
      this.#subscription.update();
    }
  }
}
