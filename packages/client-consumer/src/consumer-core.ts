// The inside of a consumer: connects fetching, delivery, the group and the run, reacts to the
// errors of partitions, and closes the parts in order.

import {
  brokersNowMs,
  GRACE_MS,
  type OptionTable,
  optional,
  readOptions,
  warnerOf,
} from "@millrace/client-core";
import type { BatchHeader, MillraceError, TopicPartition } from "@millrace/protocol";
import { contextsOf } from "@millrace/runtime";
import type { ReaderCloseOptions } from "./attempts/close-options.js";
import { stopReasons } from "./attempts/stop-reasons.js";
import { refuseStream } from "./attempts/stream-check.js";
import { Supervisor } from "./attempts/supervisor.js";
import { ReadBound } from "./bounds/read-bound.js";
import { TransactionWatch } from "./bounds/transaction-watch.js";
import {
  type ConsumerIterationOptions,
  type EndPosition,
  endPosition,
  isInPast,
} from "./bounds/until.js";
import type { ClusterPort } from "./cluster-port.js";
import {
  type ConsumerConfig,
  type ConsumerConstructorOptions,
  readConsumerOptions,
} from "./consumer-config.js";
import type { Gap } from "./consumer-events.js";
import { EventListeners } from "./event-listeners.js";
import { Expiry } from "./expiry.js";
import { Fetcher } from "./fetching/fetcher.js";
import { PrefetchBuffer } from "./fetching/prefetch-buffer.js";
import { Group } from "./groups/group.js";
import { ChosenPartitions } from "./partitions/assignment.js";
import { type ConsumerHealth, summarize, type Work } from "./partitions/consumer-health.js";
import { damagedRange } from "./partitions/damaged-range.js";
import { isTopicGone, topicDeletedError } from "./partitions/missing-topics.js";
import { truncatedGap } from "./partitions/out-of-range.js";
import { fatalError, mayPass } from "./partitions/partition-failure.js";
import type { PartitionState } from "./partitions/partition-state.js";
import { Pauses } from "./partitions/pauses.js";
import type { StartPosition } from "./partitions/start-lookup.js";
import { Subscription } from "./partitions/subscription.js";
import type { RunWait } from "./processing/group-journal.js";
import type { Run } from "./processing/run.js";
import type { RunContext } from "./processing/run-context.js";
import { ReaderNumber } from "./reader-number.js";
import { Readiness } from "./readiness.js";
import { BatchReader } from "./reading/batch-reader.js";
import { Delivery, signalOption } from "./reading/delivery.js";
import type { LoopOptions } from "./reading/iterators.js";
import { Poller } from "./reading/poller.js";
import { TombstoneWatch } from "./reading/tombstone-watch.js";

const loopOptions = {
  signal: signalOption,
  until: optional(endPosition),
} satisfies OptionTable<ConsumerIterationOptions>;

export class ConsumerCore {
  /**
   * The public object. A client closes its consumers through weak references to these, and a running
   * loop refers only to the core.
   */
  readonly owner: object;
  readonly client: ClusterPort;
  readonly #ownsClient: boolean;
  readonly #number: ReaderNumber;
  readonly config: ConsumerConfig;
  readonly events: EventListeners;
  /** Undefined: expired records are delivered. */
  readonly expiry: Expiry | undefined;
  readonly #supervisor: Supervisor;
  readonly #buffer: PrefetchBuffer;
  readonly delivery: Delivery;
  readonly subscription: Subscription;
  readonly group: Group | undefined;
  /** The partitions to read without a group. */
  readonly #chosen: ChosenPartitions;
  readonly #fetcher: Fetcher;
  readonly readiness: Readiness;
  readonly transactions: TransactionWatch;
  #run: { readonly run: Run; readonly done: Promise<void> } | undefined;
  /**
   * The run that `close` has met. It owns the progress up to the last commit, because handlers that
   * `close` has given up can still add output, or have it refused.
   */
  #lastRun: Run | undefined;
  readonly pauses = new Pauses();
  /** Called when a position moves over offsets without a record. */
  onPassed: ((state: PartitionState) => void) | undefined;
  /** Called when compaction may have removed tombstones before the consumer has read them. */
  onMissedTombstones: ((state: PartitionState) => unknown) | undefined;
  /** Returns the wait for which a library has paused the partition. */
  pausedFor: ((state: PartitionState) => RunWait | undefined) | undefined;
  /** The topics whose missed tombstones that listener repairs. */
  repairedTopics: readonly string[] = [];
  #hasSkippedReplay = false;
  #poller: Poller | undefined;
  #hasStarted = false;
  #closing: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: ConsumerConstructorOptions, owner: object) {
    this.owner = owner;
    const { client, ownsClient, config } = readConsumerOptions(options);
    this.client = client;
    this.#ownsClient = ownsClient;
    this.#number = new ReaderNumber(client);
    this.config = config;
    const { runtime } = this.client;
    this.#supervisor = new Supervisor(runtime, {
      reader: owner,
      isMember: config.group !== undefined,
      onSlowClose: config.onSlowClose,
    });
    const isReady = (): boolean => this.subscription.isReady;
    this.readiness = new Readiness({ clock: runtime.clock, isReady });
    this.events = new EventListeners(runtime, () => this.health());
    const expiry = new Expiry(client, (record) => this.events.tell("expired", record));
    this.expiry = config.onExpired === "skip" ? expiry : undefined;
    this.#buffer = new PrefetchBuffer(this.config);
    const reader = new BatchReader({
      ...this.config,
      compute: runtime.compute,
      buffer: this.#buffer,
      groupId: config.group?.id,
      onOwnSkipped: (topic, offset) => this.#noteSkippedReplay(topic, offset),
      firstPassOf: (state) => this.group?.positions.firstPassOf(state),
      brokersNowMs: () => brokersNowMs(client),
      expiry: this.expiry,
      tombstones: new TombstoneWatch({
        client,
        committedAtMs: (state) => this.group?.committedAtMs(state),
        onMissed: (state) => this.onMissedTombstones?.(state) === true,
      }),
      onBatch: (state, header) => this.#checkProgress(state, header),
      onGap: (gap) => this.events.tellGap(gap),
      onPassed: (state) => this.onPassed?.(state),
    });
    this.delivery = new Delivery({
      reader,
      expiry: this.expiry,
      clock: runtime.clock,
      slicer: this.#supervisor.slicer,
      work: this.#supervisor.work,
      onDemand: () => {
        this.group?.membership.readerCame();
        this.start();
      },
      checkSession: (monotonicMs) => this.group?.checkSession(monotonicMs),
      onTaken: () => this.#fetcher.batchTaken(),
      onStarved: () => this.#fetcher.starved(),
    });
    this.group = this.#createGroup();
    this.#chosen = new ChosenPartitions(this.config);
    this.subscription = new Subscription({
      source: this.group ?? this.#chosen,
      client: this.client,
      config: this.config,
      isPaused: (partition) => this.pauses.has(partition),
      onAdded: (state) => this.delivery.bound?.apply(state),
      onChanged: () => this.#partitionsChanged(),
      onGap: (gap) => this.events.tellGap(this.#jumped(gap)),
      discard: (state) => this.#buffer.discard(state),
      onFatal: (error) => this.#fail(error),
    });
    this.transactions = new TransactionWatch(client, config, () => this.subscription.states());
    this.#fetcher = new Fetcher({
      client: this.client,
      number: this.#number,
      config: this.config,
      buffer: this.#buffer,
      partitions: () => this.subscription.states(),
      isActive: () => this.delivery.isWanted,
      onRecords: () => this.delivery.notify(),
      onPartitionError: (state, error) => this.#partitionFailed(state, error),
      onStaleMetadata: () => this.subscription.update(),
    });
  }

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  readLoopOptions(options: ConsumerIterationOptions): LoopOptions {
    const warn = warnerOf(this.client.runtime.logger);
    const { signal, until } = readOptions(options, loopOptions, {}, warn);
    const { group } = this.config;
    return {
      signal,
      createBound: until === undefined ? until : () => this.createBound(until),
      onFirstRequest: group?.autoCommit === true ? refuseStream : undefined,
    };
  }

  /** The code between two polls does not wait for `onAssigned`, because that waits for it. */
  ready(): Promise<void> {
    const { delivery, subscription } = this;
    this.start();
    return this.readiness.wait(
      () =>
        delivery.hasList &&
        subscription.isAssigned &&
        [...subscription.states()].every(({ isStarted }) => isStarted),
    );
  }

  get poller(): Poller {
    this.#poller ??= new Poller({
      delivery: this.delivery,
      runtime: this.client.runtime,
      maxBytes: this.config.maxPrefetchBytes,
      isInListener: () => this.group?.isInListener === true,
    });
    return this.#poller;
  }

  async run(createRun: (context: RunContext) => Run): Promise<void> {
    const run = createRun({
      runtime: this.client.runtime,
      supervisor: this.#supervisor,
      delivery: this.delivery,
      journal: this.group?.positions,
      config: this.config,
      expiry: this.expiry,
      onFailed: (failure) => this.events.tell("failed", failure),
      onRejected: () => this.group?.membership.readerFailed(),
      rewind: (state) => this.#rewind(state),
    });
    const done = run.execute();
    if (this.#run !== undefined) {
      // Refused: one at a time.
      return done;
    }
    this.#run = { run, done };
    try {
      await done;
    } finally {
      this.#run = undefined;
      await this.delivery.lastCommit;
    }
    const { work } = this.#supervisor;
    const { isAborted, unfinishedError } = run;
    if (unfinishedError !== undefined) {
      if (!isAborted) {
        await work.beforeUnfinishedEnd();
      }
      throw unfinishedError;
    }
    if (!isAborted && !run.isBounded) {
      await work.confirmEnd({ isBounded: false });
    }
  }

  seek({ topic, partition }: TopicPartition, start: StartPosition): void {
    const state = this.subscription.state(topic, partition);
    this.group?.positions.forgetProgress(state);
    this.#restart(state, start);
    if (this.readiness.recover({ topic, partition })) {
      this.delivery.recover();
    }
    this.wakeAll();
  }

  health(): ConsumerHealth {
    const own = this.subscription.health((state) => ({
      ...(this.delivery.bound?.activity(state) ??
        this.transactions.activity(state) ??
        this.#fetcher.activity(state)),
      ...(this.#run?.run.activity(state) ?? this.#loopActivity(state)),
    }));
    const partitions = this.group?.health(own) ?? own;
    return summarize(
      partitions.map((each) => ({ ...each, ...this.readiness.end })),
      this.#supervisor.overdue?.count,
      this.#run?.run.advice.text,
    );
  }

  #loopActivity(state: PartitionState): Work {
    const nowMs = this.client.runtime.clock.monotonicMs();
    const busyMs = Math.round(nowMs - (this.delivery.workIn(state)?.sinceMs ?? nowMs));
    return busyMs > 0 ? { busyMs } : {};
  }

  wakeRun(): void {
    this.#run?.run.wake();
  }

  close(options: ReaderCloseOptions): Promise<void> {
    this.#supervisor.closing.begin(options);
    if (this.#closing === undefined) {
      let onCommitted = (): void => {};
      const committed = new Promise<void>((resolve) => {
        onCommitted = resolve;
      });
      // A program that commits by hand may do so after its loop.
      this.delivery.close(this.config.group?.autoCommit === true ? committed : undefined);
      this.#closing = this.#close(onCommitted).finally(onCommitted);
    }
    return this.#closing;
  }

  async #close(onCommitted: () => void): Promise<void> {
    const supervisor = this.#supervisor;
    this.readiness.close();
    this.events.close();
    this.#lastRun = this.#run?.run;
    this.#lastRun?.end();
    this.group?.retire();
    if (this.#run === undefined) {
      await supervisor.awaitLoop(this.delivery.whenEnded());
    }
    // The caller of `run` is told what a handler threw.
    await supervisor.awaitHandlers(this.#run?.done, stopReasons.consumerClosed);
    this.#fetcher.close();
    const requests = Promise.all([this.group?.close(onCommitted), this.expiry?.reports.flush()]);
    // The commit waits for `onRevoked`, which may itself await the end of the run or loop.
    const release = this.client.runtime.clock.setTimer(GRACE_MS, () => {
      if (this.group?.isInListener === true) {
        onCommitted();
      }
    });
    await supervisor.awaitLastRequests(requests).finally(() => release.cancel());
    this.subscription.close();
    this.#number.release();
    if (this.#ownsClient) {
      await this.client.close();
    }
  }

  start(): void {
    if (!this.#hasStarted && this.#closing === undefined) {
      this.#hasStarted = true;
      contextsOf(this.client.runtime).detached(() => {
        void this.group?.start();
        this.subscription.update();
      });
    }
    this.#fetcher.wake();
  }

  /** The group may have been moved past the replay, and then has never had it. */
  #noteSkippedReplay(topic: string, offset: number): void {
    if (!this.#hasSkippedReplay) {
      this.#hasSkippedReplay = true;
      this.client.runtime.logger.warn(
        { group: this.config.group?.id, topic, offset },
        'the group was moved back, so it skips the dead letters that were replayed for it earlier, and reads their originals if it passes them; onReplay: "deliver" delivers all replays',
      );
    }
  }

  /** After any gap but retention's, the offsets that a run has finished may hold other records. */
  #jumped(gap: Gap): Gap {
    const state = this.subscription.find(gap.topic, gap.partition);
    if (state !== undefined && gap.reason !== "deleted") {
      this.group?.positions.forgetProgress(state);
    }
    return gap;
  }

  /** Finds the loss of records that were finished beyond the position, which a fetch does not show. */
  #checkProgress(state: PartitionState, { baseOffset, leaderEpoch }: BatchHeader): Gap | undefined {
    const found = this.group?.positions.found(state);
    // The log may begin inside the batch.
    const toOffset = Math.max(baseOffset, state.position);
    return found?.describes(leaderEpoch) === false && toOffset < found.endOffset
      ? this.#jumped(truncatedGap(state, found.endOffset, toOffset))
      : undefined;
  }

  #restart(state: PartitionState, start: StartPosition): void {
    this.#buffer.discard(state);
    state.restart(start);
    if (!state.isStarted) {
      this.subscription.update();
    }
  }

  #rewind(state: PartitionState): void {
    this.#restart(state, state.startAt(state.processedPosition));
    this.#fetcher.interrupt();
  }

  createBound(until: EndPosition): ReadBound {
    const { client, config, group, subscription, transactions } = this;
    if (!this.#hasStarted && isInPast(until, client.runtime.clock.nowMs())) {
      this.#chosen.defaultStart = "earliest";
    }
    const unfetch = (state: PartitionState): void => {
      // It begins a new generation, in which a run's records would no longer count.
      if (this.#run?.run.hasUnfinished(state) !== true) {
        this.#buffer.discard(state);
        state.unfetch();
        this.#fetcher.wake();
      }
    };
    const wake = (): void => this.wakeAll();
    return new ReadBound(
      { client, config, group, subscription, transactions, unfetch, wake },
      until,
    );
  }

  #createGroup(): Group | undefined {
    const { group } = this.config;
    return (
      group &&
      new Group({
        client: this.client,
        number: this.#number,
        config: { ...this.config, group },
        onChanged: () => this.subscription.update(),
        onHeld: () => {
          this.readiness.settle();
          this.wakeAll();
        },
        supervisor: this.#supervisor,
        delivery: this.delivery,
        states: () => this.subscription.states(),
        drop: (states) => this.subscription.drop(states),
        run: () => this.#lastRun ?? this.#run?.run,
        activity: (state) => this.#fetcher.activity(state),
        pausedFor: (state) => this.pausedFor?.(state),
        repairsTombstones: (topic) => this.repairedTopics.includes(topic),
        hearsGaps: () => this.events.isHeard("gap"),
        onTopicDeleted: (error) => this.events.tell("topicDeleted", error),
        onFatal: (error) => this.#fail(error),
      })
    );
  }

  wakeAll(): void {
    this.#fetcher.interrupt();
    this.delivery.notify();
    this.#run?.run.wake();
  }

  #partitionsChanged(): void {
    this.group?.admit();
    this.readiness.settle();
    this.#fetcher.wake();
    // A start may lie at a loop's bound, and a partition may have left.
    this.delivery.notify();
    if (this.delivery.bound !== undefined) {
      this.wakeRun();
    }
  }

  #fail(cause: MillraceError): void {
    const isDeletion = isTopicGone(cause) && this.subscription.isAssigned;
    const error = isDeletion ? topicDeletedError(String(cause.details["topic"])) : cause;
    if (isDeletion && this.readiness.end === undefined) {
      this.events.tell("topicDeleted", error);
    }
    this.readiness.fail(error);
    this.delivery.fail(error);
  }

  #partitionFailed(state: PartitionState, error: MillraceError): void {
    if (error.code === "OFFSET_OUT_OF_RANGE") {
      this.#fetcher.rest(state, error);
      // First everything that was fetched before is handed out; then the broker repeats the error.
      // The records that have survived a loss are finished too, since the jump would pass them.
      const { fetchOffset, position, processedPosition, truncatedTo = -1 } = state;
      const isAtWork = this.#run?.run.hasUnfinished(state) === true || this.delivery.isBusy(state);
      if (position === fetchOffset && !(isAtWork && processedPosition < truncatedTo)) {
        state.lose();
        this.subscription.update();
      }
      return;
    }
    const gap = this.config.onCorrupt === "skip" ? damagedRange(state, error) : undefined;
    if (gap !== undefined) {
      // As above, the records before the damage come first.
      if (state.position === state.fetchOffset) {
        state.skipTo(gap.toOffset);
        this.events.tellGap(gap);
        this.delivery.notify();
      } else {
        this.#fetcher.rest(state, error);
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
      this.subscription.update();
    }
  }
}
