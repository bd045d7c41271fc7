// One partition on this node: a storage log, the part that this node has in it, and what consumers
// may see. Decides whether an append or a read is in order and what an acknowledgement promises;
// the log assigns offsets and keeps the bytes.

import type { PartitionImage } from "@millrace/controller";
import {
  type BatchHeader,
  isMillraceError,
  MillraceError,
  type ProducedBatchLimits,
  readBatchHeader,
  reasonOf,
  validateProducedBatch,
  type WireErrorName,
} from "@millrace/protocol";
import { withMaxTimestamp, withPayload } from "@millrace/protocol/internal";
import type { Compute, DiagnosticsChannel } from "@millrace/runtime";
import {
  type AppendOutcome,
  type FlushWaiter,
  isCompacted,
  type Log,
  type LogConfig,
  type LogSlice,
} from "@millrace/storage";
import { LASTING_PRODUCER_EPOCH } from "@millrace/storage/internal";
import type { ReplicaLeader } from "../replication/replica-leader.js";
import type { Replication } from "../replication/replication.js";
import { NODE_PRINCIPAL } from "../security/access.js";
import type { CompressedContents } from "./compressed-contents.js";
import type { ExpiredBatches } from "./expired-batches.js";
import { LogHolds } from "./log-holds.js";
import { PartitionRole } from "./partition-role.js";
import type { ProducerOwners } from "./producer-owners.js";
import type { BrokerIds } from "./record-ids/broker-ids.js";
import { type Deduplicated, Deduplicator } from "./record-ids/deduplicator.js";
import { SentIds } from "./record-ids/id-batch.js";
import { PartitionIds } from "./record-ids/partition-ids.js";
import { checksSchemas, SchemaCheck, type SubjectLookup } from "./schema-check.js";
import type { Sender } from "./sender.js";
import { Traffic } from "./traffic.js";
import { WatermarkPause } from "./watermark-pause.js";
import { type Tiering, WholeLog } from "./whole-log.js";

/**
 * The low byte of a batch's attributes, whose lowest three bits name the codec (RecordBatch v2).
 */
const ATTRIBUTES_LOW_AT = 22;
const CODEC_MASK = 0b111;

export type Acks = 0 | 1 | -1;

/** Kafka's isolation level: 1 for readers of committed records, 0 for those of all. */
export type Isolation = number;
export const COMMITTED: Isolation = 1;
/** Millrace's own level for mirrors: all records, and the transaction markers. */
export const STORED: Isolation = 2;

/** The durability of a record at its acknowledgement. */
export interface Durability {
  readonly replicas: number;
  readonly fsynced: boolean;
}

const onDisk: Durability = { replicas: 1, fsynced: true };
const written: Durability = { replicas: 1, fsynced: false };

/** How a client that asks for deduplication chooses the partition of a record without a key. */
export type Deduplication = "placed by id" | "placed at random";

export interface AppendRequest {
  /**
   * Exactly one batch. Looked at until the outcome is there; the log takes a copy if `isBorrowed`,
   * else the bytes.
   */
  readonly batch: Uint8Array;
  readonly isBorrowed: boolean;
  readonly acks: Acks;
  readonly nowMs: number;
  readonly sender: Sender;
  /** The writing principal, as `Access` names it. No other principal may use its producer ids. */
  readonly writer: string;
  /** As in `RecordLimits`. */
  readonly keyPrefixes?: readonly Uint8Array[] | undefined;
  /** The coordinator knows that the batch's transaction writes here. */
  readonly hasJoined?: boolean;
  /** Undefined: the batch is stored whole, whatever record ids it has. */
  readonly deduplication?: Deduplication | undefined;
}

export interface PartitionOptions {
  readonly checks: BatchChecks;
  /** Absent on a node that is alone. */
  readonly replication?: Replication | undefined;
  readonly traffic?: Traffic;
  readonly tiering?: Tiering;
  /** The diagnostics channel for changes of the role and the offsets. */
  readonly changes?: DiagnosticsChannel | undefined;
  /** Runs when a truncation suspends the role, and when it ends. */
  readonly onSuspension?: (partition: Partition) => void;
}

/** The dependencies that a partition needs to validate a batch. */
export interface BatchChecks {
  readonly compute: Compute;
  readonly contents: CompressedContents;
  readonly producers: Pick<ProducerOwners, "problem" | "keep">;
  readonly schemas?: { readonly subjects?: SubjectLookup };
  readonly recordIds: BrokerIds;
  readonly expired?: ExpiredBatches;
  /** Returns why a mirror keeps producers out of the topic. */
  readonly readOnlyReason?: (topicId: string) => string | undefined;
}

/** The outcome of an append, with a warning for the sender of a stored batch. */
export type Appended = Deduplicated;

type Limits = ProducedBatchLimits & { readonly ids: SentIds | undefined };

interface Validated {
  readonly header: BatchHeader;
  readonly limits: Limits;
}

type Refusal = Extract<AppendOutcome, { ok: false }>;

const refuse = (error: WireErrorName, message: string): Refusal => ({ ok: false, error, message });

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
  readonly recordIds: PartitionIds;
  readonly #deduplicator: Deduplicator;
  /** Undefined on a node that is alone, which takes a cut within one turn of its event loop. */
  readonly #pause: WatermarkPause | undefined;
  readonly #checks: BatchChecks;
  readonly #onSuspension: PartitionOptions["onSuspension"];
  #changes: DiagnosticsChannel | undefined;
  readonly #role: PartitionRole;
  #image: PartitionImage;
  readonly #watchers = new Set<() => void>();
  readonly #unsubscribe: () => void;
  #wasRemoved = false;
  #hasMoved = false;

  constructor(
    log: Log,
    image: PartitionImage,
    {
      changes,
      checks,
      onSuspension,
      replication,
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
    this.#checks = checks;
    this.#onSuspension = onSuspension;
    this.#pause = replication && new WatermarkPause();
    const leaderEpoch = (): number => this.leaderEpoch;
    this.wholeLog = new WholeLog(log, { tiering, leaderEpoch, notify: () => this.#notify() });
    this.recordIds = new PartitionIds(this, checks.recordIds);
    this.#deduplicator = new Deduplicator(log, this.recordIds, checks.recordIds);
    this.#role = new PartitionRole({
      log,
      image,
      replication,
      onMoved: () => this.#notify(),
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

  /** Below it no transaction can change its outcome, not even by the rewind of a mirror. */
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
  async cutBack(offset: number): Promise<void> {
    if (!this.isLeading) {
      throw new MillraceError("NOT_LEADER_OR_FOLLOWER");
    }
    this.holds.breakAll();
    await this.#whileSuspended(() => this.wholeLog.cutBack(offset));
  }

  /** Keeps clients away from a leader until its log continues the tier. */
  #align(): void {
    if (this.isLeading && !this.wholeLog.isAligned) {
      void this.#whileSuspended(() => this.wholeLog.align());
    }
  }

  async #whileSuspended(truncate: () => Promise<void>): Promise<void> {
    this.#role.suspend();
    this.recordIds.reset();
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

  /** The topic was deleted. */
  get isRemoved(): boolean {
    return this.#wasRemoved;
  }

  update(image: PartitionImage): void {
    if (image.leaderEpoch !== this.leaderEpoch) {
      this.recordIds.reset();
    }
    this.#image = image;
    this.wholeLog.refresh();
    const { highWatermark, truncation } = this.#role;
    this.#role.update(this.#image);
    void truncation?.then(() => this.#lowerHighWatermark(highWatermark));
    this.#align();
    this.#notify();
  }

  /**
   * After a reversal or an unclean election a follower truncates committed records. A role that
   * began meanwhile has taken over a high watermark beyond the log's end, so it begins again.
   */
  #lowerHighWatermark(takenOver: number): void {
    if (takenOver > this.log.logEndOffset && !this.#wasRemoved && !this.#role.isSuspended) {
      void this.#whileSuspended(() => Promise.resolve());
    }
  }

  updateConfig(config: LogConfig): void {
    if (config.deduplicationWindowMs !== this.log.config.deduplicationWindowMs) {
      this.recordIds.reset();
    }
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
    this.recordIds.reset();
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

  /**
   * Validates the batch and appends it. A sender's appends take effect in the order of the calls:
   * synchronously, except for a batch that is compressed or needs its schemas checked, and the
   * appends queued behind one. A batch with record ids may wait too; `inAppendOrder` covers that.
   */
  append(request: AppendRequest): Appended | Promise<Appended> {
    const { batch, sender } = request;
    const repeated = request.writer === NODE_PRINCIPAL ? this.#repeatedDelivery(batch) : undefined;
    if (repeated !== undefined) {
      return repeated;
    }
    return sender.isWaiting || isCompressed(batch) || checksSchemas(this.log.config)
      ? sender.queue(() => this.#appendChecked(request))
      : this.#appendNow(request);
  }

  /**
   * Recognizes a stored batch of delayed records before the topic's rules apply, which may have
   * changed since. A refusal thus proves to the scheduler that the batch is not stored.
   */
  #repeatedDelivery(batch: Uint8Array): Appended | undefined {
    const header = readBatchHeader(batch, 0);
    const isDelivery = this.isLeading && header.producerEpoch === LASTING_PRODUCER_EPOCH;
    const verdict = isDelivery ? this.log.producers.check(header) : undefined;
    if (verdict?.kind !== "duplicate") {
      return undefined;
    }
    const { baseOffset, lastOffset } = verdict.original;
    return { ok: true, baseOffset, lastOffset, logAppendTime: -1, isDuplicate: true };
  }

  async #appendChecked(request: AppendRequest): Promise<Appended> {
    const { acks, batch, sender } = request;
    const { config } = this.log;
    const schemas = checksSchemas(config) ? new SchemaCheck(this.topic, config) : undefined;
    if (!isCompressed(batch) && schemas === undefined) {
      return this.#appendNow(request);
    }
    // A producer with acks=0 may disconnect and still have its records written.
    const isUnwanted = (): boolean => sender.isGone && acks !== 0;
    const limits = { visit: schemas?.visit, ...this.#limits(request) };
    const { client } = sender;
    try {
      let header = validateProducedBatch(batch, 0, limits);
      let stored = batch;
      if (isCompressed(batch)) {
        const maxBytes = config.maxDecompressedBytes;
        const check = { batch, header, isUnwanted, limits, maxBytes, client };
        const { commonPayload, maxTimestamp } = await this.#checks.contents.check(check);
        header = withMaxTimestamp(batch, { header, maxTimestamp }, limits);
        if (commonPayload !== undefined && header.sizeBytes === batch.length) {
          stored = withPayload(batch, commonPayload, limits.compute);
          header = readBatchHeader(stored, 0);
        }
      }
      if (schemas !== undefined) {
        await schemas.confirm(this.#checks.schemas?.subjects);
      }
      return this.#appendNow({ ...request, batch: stored }, { header, limits });
    } catch (error) {
      return refusalOf(error);
    }
  }

  /** @param validated the result for a batch that needs no further validation */
  #appendNow(request: AppendRequest, validated?: Validated): Appended | Promise<Appended> {
    const obstacle = this.#obstacle(request);
    if (obstacle !== undefined) {
      return obstacle;
    }
    try {
      const limits = validated?.limits ?? this.#limits(request);
      const header = validated?.header ?? validateProducedBatch(request.batch, 0, limits);
      if (header.sizeBytes !== request.batch.length) {
        return refuse("INVALID_RECORD", "a request carries exactly one batch per partition");
      }
      const problem = this.#checks.producers.problem(header.producerId, request.writer);
      if (problem !== undefined) {
        return refuse("UNKNOWN_PRODUCER_ID", problem);
      }
      return limits.ids?.hashes === undefined
        ? this.#store(request, header, limits.oldest?.timestamp)
        : this.#storeOnce(request, { header, limits }, limits.ids.hashes);
    } catch (error) {
      return refusalOf(error);
    }
  }

  #storeOnce(
    request: AppendRequest,
    { header, limits }: Validated,
    hashes: ReadonlyMap<number, number>,
  ): Appended | Promise<Appended> {
    const outcome = this.#deduplicator.append({
      bytes: request.batch,
      header,
      hashes,
      isPlacedAtRandom:
        request.deduplication === "placed at random" && limits.ids?.hasKeyless === true,
      // Retention counts from the append of such a batch, so old records need no warning.
      store: (batch, stored) =>
        this.#obstacle(request) ?? this.#store({ ...request, batch }, stored, undefined),
    });
    return outcome instanceof Promise ? outcome.catch(refusalOf) : outcome;
  }

  #store(request: AppendRequest, header: BatchHeader, oldestMs: number | undefined): Appended {
    const outcome = this.log.append(request.batch, {
      leaderEpoch: this.leaderEpoch,
      headers: [header],
      isBorrowed: request.isBorrowed,
    });
    if (outcome.ok && !outcome.isDuplicate) {
      this.#checks.producers.keep(header.producerId, request.writer);
      this.traffic.appended(header.recordCount, request.batch.length, request.nowMs);
    }
    const warning = outcome.ok
      ? this.#checks.expired?.warningFor(this.log, oldestMs, request.nowMs)
      : undefined;
    return warning === undefined ? outcome : { ...outcome, warning };
  }

  #obstacle(request: AppendRequest): Refusal | undefined {
    // Another broker may lead by now: the request waited for a coordinator, or to be unpacked.
    if (!this.isLeading) {
      return refuse("NOT_LEADER_OR_FOLLOWER", "another broker leads the partition by now");
    }
    const readOnly = this.#checks.readOnlyReason?.(this.topicId);
    if (readOnly !== undefined) {
      return refuse("POLICY_VIOLATION", readOnly);
    }
    if (request.acks === -1 && !this.#hasEnoughReplicas) {
      const least = this.leader?.minInsyncReplicas ?? this.log.config.minInsyncReplicas;
      const message = `${this.#image.isr.length} in-sync replicas, min.insync.replicas is ${least}`;
      return refuse("NOT_ENOUGH_REPLICAS", message);
    }
    return undefined;
  }

  get #hasEnoughReplicas(): boolean {
    const isEnough = this.#image.isr.length >= this.log.config.minInsyncReplicas;
    return this.leader?.hasEnoughReplicas ?? isEnough;
  }

  #limits({ deduplication, hasJoined, keyPrefixes, nowMs }: AppendRequest): Limits {
    const { config } = this.log;
    const isStamped = config.messageTimestampType === "LogAppendTime";
    return {
      compute: this.#checks.compute,
      maxMessageBytes: config.maxMessageBytes,
      mayBeTransactional: hasJoined,
      keyPrefixes,
      ids: deduplication && new SentIds(this.#checks.recordIds),
      requireKeys: isCompacted(config),
      oldest: isStamped ? undefined : { timestamp: nowMs },
      logAppendTimeMs: isStamped ? nowMs : undefined,
      minTimestampMs: isStamped
        ? undefined
        : Math.max(0, nowMs - config.messageTimestampBeforeMaxMs),
      maxTimestampMs: isStamped ? undefined : nowMs + config.messageTimestampAfterMaxMs,
    };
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
    isolation,
    maxBytes,
    minOneBatch,
    offset,
  }: {
    readonly offset: number;
    readonly maxBytes: number;
    readonly minOneBatch: boolean;
    readonly isolation: Isolation;
  }): LogSlice | Promise<LogSlice> {
    const view =
      isolation === COMMITTED ? "committed" : isolation === STORED ? "batches" : "records";
    const endOffset = this.readableEnd(isolation);
    return this.wholeLog.read({ offset, maxBytes, minOneBatch, view, endOffset });
  }

  #publish(changes: DiagnosticsChannel): void {
    const { topic, partition, isLeading, leaderEpoch, highWatermark } = this;
    const { flushedOffset, logEndOffset } = this.log;
    const marks = { flushedOffset, highWatermark, logEndOffset };
    changes.publish({ topic, partition, isLeader: isLeading, leaderEpoch, ...marks });
  }

  #notify(): void {
    if (this.#changes?.hasSubscribers === true) {
      this.#publish(this.#changes);
    }
    for (const watcher of [...this.#watchers]) {
      watcher();
    }
  }
}

const isCompressed = (batch: Uint8Array): boolean =>
  ((batch[ATTRIBUTES_LOW_AT] ?? 0) & CODEC_MASK) !== 0;

/** A refused batch; anything unexpected goes on as an exception. */
function refusalOf(error: unknown): Refusal {
  if (!isMillraceError(error)) {
    throw error;
  }
  return refuse(error.code as WireErrorName, reasonOf(error));
}
