// The part of a consumer's public API that does not depend on the type of its records.

import { partitionPosition } from "@millrace/client-core";
import type { Offset, TopicPartition } from "@millrace/protocol";
import type { ReaderCloseOptions } from "./attempts/close-options.js";
import type { ConsumerCore } from "./consumer-core.js";
import type { ConsumerEvents } from "./consumer-events.js";
import { matchesPattern } from "./group-options.js";
import { type CommittedPosition, noGroup } from "./groups/committer.js";
import type { ConsumerHealth } from "./partitions/consumer-health.js";
import {
  type EndOffset,
  forReadEnds,
  lagOf,
  type PartitionLag,
  queryEndOffsets,
  type SavedPosition,
} from "./partitions/offset-query.js";
import type { PartitionState } from "./partitions/partition-state.js";
import type { StartPosition } from "./partitions/start-lookup.js";

/** The positions, pauses, commits and events of a consumer, and its end. */
export class ConsumerControls implements AsyncDisposable {
  readonly #core: ConsumerCore;

  /** @internal */
  constructor(coreFor: (owner: object) => ConsumerCore) {
    this.#core = coreFor(this);
  }

  /** @internal */
  static coreOf(consumer: ConsumerControls): ConsumerCore {
    return consumer.#core;
  }

  /** The number of records that this consumer found expired. */
  get expiredCount(): number {
    return this.#core.expiry?.count ?? 0;
  }

  /**
   * Resolves when every partition's start is known: with `from: "latest"`, records sent after that
   * are read.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` and other fatal errors; `CLOSED`
   */
  ready(): Promise<void> {
    return this.#core.ready();
  }

  /** Returns the assigned partitions. The list is complete once `ready()` has resolved. */
  partitions(): TopicPartition[] {
    return [...this.#core.subscription.states()].map(({ topic, partition }) => ({
      topic,
      partition,
    }));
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
  positions(): SavedPosition[] {
    return this.#offsets(({ position }) => position);
  }

  /**
   * Returns the positions at which to resume without loss or repetition. Pass them as `partitions`,
   * or each to `seek`. If the log has lost records that were read, the consumer emits `gap`, and
   * continues where the loss begins.
   */
  processedPositions(): SavedPosition[] {
    return this.#offsets(({ processedPosition }) => processedPosition);
  }

  /**
   * Moves the position in a partition, and drops its prefetched records. The current record does
   * not affect the new position.
   * @throws MillraceError `INVALID_ARGUMENT` for a partition that is not read,
   *   `INVALID_CONFIG_VALUE`
   */
  seek(topic: string, partition: number, to: Offset | StartPosition): void {
    const start = partitionPosition(typeof to === "number" ? { offset: to } : to, "to");
    this.#core.seek({ topic, partition }, start);
  }

  /**
   * Pauses these partitions until `resume`, and keeps their prefetched records. Without an argument
   * it pauses all partitions, including those assigned later. In a group, a pause outlasts
   * rebalances.
   * @throws MillraceError `INVALID_ARGUMENT` for a partition that the consumer never reads
   */
  pause(partitions?: readonly TopicPartition[]): void {
    this.#setPaused(true, partitions);
    this.#core.wakeRun();
  }

  /**
   * Resumes these partitions, or all without an argument.
   * @throws MillraceError `INVALID_ARGUMENT` for a partition that the consumer never reads
   */
  resume(partitions?: readonly TopicPartition[]): void {
    this.#setPaused(false, partitions);
    this.#core.wakeAll();
  }

  /** Returns the paused partitions. */
  paused(): TopicPartition[] {
    return [...this.#core.subscription.states()]
      .filter((state) => state.isPausedByUser)
      .map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Commits the processed offsets, or these positions, and resolves when the broker has stored
   * them. A loop's current record, or the list of the last `poll`, counts as processed from this call
   * on. The consumer also commits in the background, unless `autoCommit` is false.
   * @throws MillraceError `INVALID_ARGUMENT` without a group, or for a partition that is not read;
   *   `FENCED_MEMBER_EPOCH` when another member has a partition by now; what the last attempt threw
   */
  async commit(positions?: readonly (TopicPartition & CommittedPosition)[]): Promise<void> {
    await (this.#core.group ?? noGroup()).positions.commit(positions);
  }

  /**
   * Asks the brokers for each partition's end offset. Every record that was acknowledged before the
   * call lies below it, so a loop with these offsets as `until` waits for the open transactions.
   * @throws MillraceError if a partition's leader cannot be asked
   */
  async endOffsets(): Promise<EndOffset[]> {
    await this.ready();
    try {
      return await queryEndOffsets(this.#core.client, forReadEnds(this.#core.config), [
        ...this.#core.subscription.states(),
      ]);
    } catch (error) {
      // A leader may have moved. The next call then asks the new one.
      this.#core.subscription.update();
      throw error;
    }
  }

  /**
   * Asks the brokers for the end offsets, and returns how far this consumer is behind in each
   * partition.
   * @throws MillraceError if a partition's leader cannot be asked
   */
  async lag(): Promise<PartitionLag[]> {
    const ends = await this.endOffsets();
    return ends.flatMap((end) => {
      // The partition may have gone while the leaders were asked.
      const state = this.#core.subscription.find(end.topic, end.partition);
      return state === undefined ? [] : lagOf(end, state.position);
    });
  }

  /**
   * Reports whether each partition is fetching, paused or stalled, and why. The call sends no
   * request. Alert on `stalledMs > 30_000`, and on a `busyMs` that no handler needs.
   */
  health(): ConsumerHealth {
    return this.#core.health();
  }

  /** Subscribes to one of `ConsumerEvents`. Returns the unsubscribe function. */
  on<Name extends keyof ConsumerEvents>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.#core.events.add(name, listener);
  }

  /**
   * Stops fetching, and waits for running handlers, up to `timeoutMs` (default: no limit). A group's
   * member also waits for a loop's body, up to `loopTimeoutMs`. It then commits and leaves the group,
   * which get two seconds even after the timeout. Calling it again is harmless.
   */
  close(options: ReaderCloseOptions = {}): Promise<void> {
    return this.#core.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #setPaused(isPaused: boolean, partitions: readonly TopicPartition[] | undefined): void {
    // All partitions are checked before one is changed.
    const states =
      partitions?.map((each) => this.#stateIfHeld(each)) ?? this.#core.subscription.states();
    this.#core.pauses.set(isPaused, partitions);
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
    const { group, topics } = this.#core.config;
    return group !== undefined && (topics.includes(topic) || matchesPattern(group, topic))
      ? this.#core.subscription.find(topic, partition)
      : this.#core.subscription.state(topic, partition);
  }

  #offsets(offsetOf: (state: PartitionState) => Offset): SavedPosition[] {
    return [...this.#core.subscription.states()]
      .filter(({ isStarted, unchecked }) => isStarted || unchecked !== undefined)
      .map((state) => ({
        topic: state.topic,
        partition: state.partition,
        ...state.keptAt(offsetOf(state)),
      }));
  }
}
