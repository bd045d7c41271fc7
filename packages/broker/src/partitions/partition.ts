// One partition on this node: a storage log, the part that this node has in it, and what consumers
// may see. Decides whether a read is in order and what an acknowledgement promises. The appender
// admits batches, and the log assigns offsets and keeps the bytes.

import type { PartitionImage } from "@millrace/controller";
import { MillraceError, type WireErrorName } from "@millrace/protocol";
import type { DiagnosticsChannel } from "@millrace/runtime";
import { YoungSet } from "@millrace/runtime";
import type { FlushWaiter, Log, LogConfig, LogSlice } from "@millrace/storage";
import type { ReplicaLeader } from "../replication/replica-leader.js";
import type { Replication } from "../replication/replication.js";
import { type Acks, Appender, type AppendServices } from "./appending/appender.js";
import { LogHolds } from "./log-life/log-holds.js";
import { PartitionNames } from "./names/partition-names.js";
import type { PartitionReads } from "./partition-reads.js";
import { PartitionRole } from "./partition-role.js";
import { Traffic } from "./traffic.js";
import { WatermarkPause } from "./watermark-pause.js";
import { type Tiering, WholeLog } from "./whole-log.js";

/** Kafka's isolation level: 1 for readers of committed records, 0 for those of all. */
export type Isolation = number;
export const COMMITTED: Isolation = 1;
export const UNCOMMITTED: Isolation = 0;
/** Millrace's own level for exact copies: all records, and the transaction markers. */
export const STORED: Isolation = 2;

/** The durability of a record at its acknowledgement. */
export interface Durability {
  readonly replicas: number;
  readonly fsynced: boolean;
}

const onDisk: Durability = { replicas: 1, fsynced: true };
const written: Durability = { replicas: 1, fsynced: false };

export interface PartitionOptions {
  readonly services: AppendServices;
  /** Absent on a node that is alone. */
  readonly replication?: Replication | undefined;
  readonly traffic?: Traffic;
  readonly tiering?: Tiering;
  /** The diagnostics channel for changes of the role and the offsets. */
  readonly changes?: DiagnosticsChannel | undefined;
  /** Runs when a truncation suspends the role, and when it ends. */
  readonly onSuspension?: (partition: Partition) => void;
}

export class Partition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** The records on this node's disk. */
  readonly log: Log;
  /** The log with its tiered records. */
  readonly wholeLog: WholeLog;
  /** Counted for the whole topic. */
  readonly traffic: Traffic;
  readonly holds = new LogHolds();
  /** @internal */
  readonly reads: PartitionReads = {};
  readonly appender: Appender;
  readonly names: PartitionNames;
  /** Undefined on a node that is alone, which takes a cut within one turn of its event loop. */
  readonly #pause: WatermarkPause | undefined;
  readonly #onSuspension: PartitionOptions["onSuspension"];
  #changes: DiagnosticsChannel | undefined;
  readonly #role: PartitionRole;
  #image: PartitionImage;
  readonly #watchers = new YoungSet<() => void>();
  readonly #unsubscribe: () => void;
  #wasRemoved = false;
  #hasMoved = false;

  constructor(
    log: Log,
    image: PartitionImage,
    {
      changes,
      onSuspension,
      replication,
      services,
      tiering,
      traffic = new Traffic(),
    }: PartitionOptions,
  ) {
    this.topic = log.topic;
    this.topicId = log.topicId;
    this.partition = log.partition;
    this.log = log;
    this.traffic = traffic;
    this.#image = image;
    this.#onSuspension = onSuspension;
    this.#pause = replication && new WatermarkPause();
    const leaderEpoch = (): number => this.leaderEpoch;
    this.wholeLog = new WholeLog(log, { tiering, leaderEpoch, notify: () => this.#notify() });
    this.names = new PartitionNames(this, services.names);
    this.appender = new Appender(this, services);
    this.#role = new PartitionRole({
      log,
      image,
      replication,
      onMoved: () => this.#notify(),
      isIndexing: () => this.names.backfill?.isPending === true,
    });
    this.#unsubscribe = log.subscribe(() => {
      if (this.leader === undefined) {
        this.#notify();
      }
    });
    this.#changes = changes;
    this.#align();
    this.#notify();
  }

  get leaderId(): number {
    return this.#image.leader;
  }

  get leaderEpoch(): number {
    return this.#image.leaderEpoch;
  }

  /** @internal Changes when stored batches may have changed: by a truncation, or by compaction. */
  get contentVersion(): string {
    return `${this.leaderEpoch} ${this.log.cleanedTo}`;
  }

  /** Consumers see everything below: what every in-sync replica has flushed. */
  get highWatermark(): number {
    const { highWatermark } = this.#role;
    return Math.min(highWatermark, this.#pause?.offset ?? highWatermark);
  }

  /** Stops the high watermark and the acknowledgements. Returns the function that ends the pause. */
  pause(): () => void {
    const { highWatermark } = this;
    this.#pause?.begin(highWatermark);
    return () => {
      this.#pause?.end();
      if (this.highWatermark > highWatermark) {
        this.#notify();
      }
    };
  }

  /** Whether clients are served here: this node leads, and may. */
  get isLeading(): boolean {
    return this.#role.isLeading && !this.#hasMoved;
  }

  /**
   * The leader's state of the other replicas; undefined without other replicas, and on a follower.
   */
  get leader(): ReplicaLeader | undefined {
    return this.#role.leader;
  }

  /**
   * All transactions that began below it have ended. A marker counts before it is durable: the
   * coordinator's decision is, and the marker comes again until it is. A transaction whose first
   * records were deleted holds it at the log start, as in Kafka.
   */
  get lastStableOffset(): number {
    const { firstOpenOffset } = this.log.producers.transactions;
    return Math.min(this.highWatermark, Math.max(firstOpenOffset, this.logStartOffset));
  }

  /** Below it no transaction can change its outcome, not even by a rewind of the log. */
  get finalOffset(): number {
    const { lastStableOffset } = this;
    return Math.min(lastStableOffset, this.holds.rewindPoint?.stableOffset ?? lastStableOffset);
  }

  /** Readers see everything below: only what is committed, or all records. */
  readableEnd(isolation: Isolation): number {
    return isolation === COMMITTED ? this.lastStableOffset : this.highWatermark;
  }

  get logStartOffset(): number {
    return this.wholeLog.startOffset;
  }

  /** Whether this node leads, and every replica that may lead next has exactly its log. */
  get isSettled(): boolean {
    const isFlushed = this.isLeading && this.highWatermark === this.log.logEndOffset;
    return isFlushed && this.leader?.areReplicasEqual !== false;
  }

  /**
   * Removes the records from `offset` on, although they are committed. The followers truncate by
   * their epochs. The caller must keep appends away until the partition has a new leader epoch.
   */
  async truncateCommitted(offset: number): Promise<void> {
    if (!this.isLeading) {
      throw new MillraceError("NOT_LEADER_OR_FOLLOWER");
    }
    this.holds.breakAll();
    await this.#whileSuspended(() => this.wholeLog.truncateCommitted(offset));
  }

  /** Keeps clients away from a leader until its log continues the tier. */
  #align(): void {
    if (this.isLeading && !this.wholeLog.isAligned) {
      void this.#whileSuspended(() => this.wholeLog.align());
    }
  }

  async #whileSuspended(truncate: () => Promise<unknown>): Promise<void> {
    this.#role.suspend();
    this.appender.reset();
    this.#onSuspension?.(this);
    try {
      await truncate();
    } finally {
      if (!this.#wasRemoved) {
        this.#role.resume(this.#image);
        this.#align();
        this.#notify();
        this.#onSuspension?.(this);
      }
    }
  }

  /** Whether the log may have missed tombstones. The metadata must not list such a log. */
  get mayBeStale(): boolean {
    return this.#role.returned.mayBeStale;
  }

  /** The topic was deleted. */
  get isRemoved(): boolean {
    return this.#wasRemoved;
  }

  update(image: PartitionImage): void {
    const isNewEpoch = image.leaderEpoch !== this.leaderEpoch;
    if (isNewEpoch) {
      this.appender.reset();
    }
    this.#image = image;
    this.wholeLog.refresh();
    const { truncation } = this.#role;
    if (isNewEpoch && truncation !== undefined) {
      // A role that began now would commit or confirm records that the log is about to lose.
      void this.#whileSuspended(() => truncation);
    }
    this.#role.update(this.#image);
    this.#align();
    this.#notify();
  }

  updateConfig(config: LogConfig): void {
    this.appender.reconfigure(config);
    this.log.updateConfig(config);
    this.wholeLog.refresh();
    this.#role.update(this.#image);
    this.#align();
  }

  /**
   * Wakes all waiters, because the topic was deleted or the replica moves to another node.
   * @param moved the partition's state after a move, which names its new leader
   */
  remove(moved?: PartitionImage): void {
    this.#hasMoved = moved !== undefined;
    this.#image = moved ?? this.#image;
    this.#wasRemoved = true;
    this.#role.end();
    this.appender.reset();
    this.#unsubscribe();
    this.#notify();
    this.#watchers.clear();
  }

  /**
   * Calls back whenever something to read may have come, or the partition changed. Returns the
   * unsubscribe function.
   */
  watch(callback: () => void): () => void {
    this.#watchers.add(callback);
    return () => this.#watchers.delete(callback);
  }

  /** KIP-320: a reader that knows another leader epoch must refresh first. -1: not checked. */
  epochProblem(currentLeaderEpoch: number): WireErrorName | undefined {
    if (currentLeaderEpoch === -1 || currentLeaderEpoch === this.leaderEpoch) {
      return undefined;
    }
    return currentLeaderEpoch < this.leaderEpoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH";
  }

  /** Why an append with `acks=all` must be refused; undefined if enough replicas are in sync. */
  get replicaProblem(): string | undefined {
    const { isr } = this.#image;
    const { leader } = this;
    const least = leader?.minInsyncReplicas ?? this.log.config.minInsyncReplicas;
    return (leader?.hasEnoughReplicas ?? isr.length >= least)
      ? undefined
      : `${isr.length} in-sync replicas, min.insync.replicas is ${least}`;
  }

  /**
   * Notifies `waiter` when everything up to `lastOffset` is as durable as `acks` and the topic
   * require, or never will be; perhaps before this returns.
   */
  awaitDurability(lastOffset: number, acks: Acks, waiter: FlushWaiter): void {
    const { leader } = this;
    const gated = this.#pause?.gate(waiter) ?? waiter;
    if (leader !== undefined && (acks === -1 || leader.isLeaving)) {
      leader.awaitReplicas(lastOffset, gated);
    } else {
      this.log.awaitFlush(lastOffset, gated);
    }
  }

  /** Returns the durability that an acknowledgement reports. */
  durability(isSynced: boolean, acks: Acks): Durability {
    return this.leader !== undefined && acks === -1
      ? { replicas: this.#image.isr.length, fsynced: isSynced }
      : isSynced
        ? onDisk
        : written;
  }

  /** Returns the client's error for a batch that will never be durable because of `error`. */
  durabilityError(error: Error): Error {
    if (this.#hasMoved) {
      // Unlike the error of a deleted topic, this one admits that the batch may be stored.
      return new MillraceError("NOT_LEADER_OR_FOLLOWER", "the partition moved to other brokers");
    }
    return this.#wasRemoved
      ? new MillraceError("UNKNOWN_TOPIC_ID", "the topic was deleted")
      : error;
  }

  /**
   * Why nothing can be read from here, or undefined. The log end itself is readable: it is empty so
   * far.
   */
  offsetProblem(offset: number): string | undefined {
    const { logStartOffset } = this;
    const { logEndOffset } = this.log;
    return offset < logStartOffset || offset > logEndOffset
      ? `offset ${offset} is outside ${logStartOffset} to ${logEndOffset}`
      : undefined;
  }

  /**
   * Bytes a consumer could read from `offset` on; cheap, and never 0 when there is something on
   * disk. Tiered records count once they are downloaded, and this call starts their download.
   */
  availableBytes(offset: number, isolation: Isolation): number {
    const end = this.readableEnd(isolation);
    if (offset >= end) {
      return 0;
    }
    const remote = this.wholeLog.prepare(offset);
    if (remote === undefined) {
      return this.log.availableBytes(offset, end);
    }
    return remote === "ready" ? Number.MAX_SAFE_INTEGER : 0;
  }

  /**
   * Whole batches below `readableEnd`. Batches without records stand for the markers of
   * transactions, and for what was rolled back.
   * @throws MillraceError
   */
  read({
    isScattered,
    isolation,
    maxBytes,
    minOneBatch,
    offset,
  }: {
    readonly offset: number;
    readonly maxBytes: number;
    readonly minOneBatch: boolean;
    readonly isScattered?: boolean;
    readonly isolation: Isolation;
  }): LogSlice | Promise<LogSlice> {
    const view =
      isolation === COMMITTED ? "committed" : isolation === STORED ? "batches" : "records";
    const endOffset = this.readableEnd(isolation);
    return this.wholeLog.read({ offset, maxBytes, minOneBatch, view, endOffset, isScattered });
  }

  #publish(changes: DiagnosticsChannel): void {
    const { topic, partition, isLeading, leaderEpoch, highWatermark } = this;
    const { flushedOffset, logEndOffset } = this.log;
    const offsets = { flushedOffset, highWatermark, logEndOffset };
    changes.publish({ topic, partition, isLeader: isLeading, leaderEpoch, ...offsets });
  }

  #notify(): void {
    if (this.#changes?.hasSubscribers === true) {
      this.#publish(this.#changes);
    }
    for (const watcher of this.#watchers.toArray()) {
      watcher();
    }
  }
}
