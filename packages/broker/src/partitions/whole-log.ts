// A partition's whole log: the records on disk, and for a tiered topic the older ones in the object
// store. All readers come through here. The controller commits a tiered log's start and its
// uploads, so every replica knows both from the metadata.

import type { ClusterMetadata } from "@millrace/controller";
import { copyOf, isTiered, type TieredCopy } from "@millrace/controller";
import { isMillraceError, type LeaderEpoch, MillraceError, type Offset } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import {
  type EpochEnd,
  LeaderEpochs,
  type Log,
  type LogSlice,
  type ReadOptions,
  type TimestampOffset,
} from "@millrace/storage";
import { wholeEpochs } from "./tier-epochs.js";

const RETRY_MS = 1_000;

export type AbortedBatches = Pick<Log["producers"]["transactions"]["aborted"], "has">;

export interface WholeSlice extends LogSlice {
  /** Present if the batches come from the object store: the log has forgotten their outcome. */
  readonly aborted?: AbortedBatches;
}

/**
 * `deferred`: the download has not begun, because it would displace an unread block.
 * `failed`: a read throws the cause at once.
 */
export type RemoteState = "ready" | "loading" | "deferred" | "failed";

/** A prefetch uses only spare memory. A demand may displace an unread block. */
export type DownloadKind = "prefetch" | "demand";

/** Returns the first offset behind the damage that failed a read, if the error names it. */
export const damageEndOf = (error: unknown): Offset | undefined =>
  isMillraceError(error) ? (error.details["damageEndOffset"] as Offset | undefined) : undefined;

/** The object store's side of tiered logs. Its methods fail with a `MillraceError`. */
export interface RemoteLogs {
  /** Starts the download of the offset's records, unless they are in memory. */
  prepare(log: WholeLog, offset: Offset, kind: DownloadKind): RemoteState;
  read(log: WholeLog, options: ReadOptions): WholeSlice | Promise<WholeSlice>;
  offsetForTimestamp(log: WholeLog, timestampMs: number): Promise<TimestampOffset | undefined>;
  searchStart(log: WholeLog, timestampMs: number): Promise<Offset | undefined>;
  maxTimestampOffset(log: WholeLog): Promise<TimestampOffset | undefined>;
  /** Removes the batches from the offset on from the copy, and returns where they began. */
  truncateCommitted(log: WholeLog, offset: Offset): Promise<Offset>;
}

export interface Tiering {
  readonly runtime: Pick<ServerRuntime, "clock" | "logger" | "stalls">;
  readonly controller: Pick<ClusterMetadata, "image" | "submit">;
  /** Undefined without `remote.storage.url`, and until its code is loaded. */
  readonly remote: RemoteLogs | undefined;
}

export interface WholeLogOptions {
  readonly tiering: Tiering | undefined;
  readonly leaderEpoch: () => LeaderEpoch;
  /** Wakes the partition's waiting readers. */
  readonly notify: () => void;
}

export class WholeLog {
  readonly local: Log;
  readonly notify: () => void;
  readonly #options: WholeLogOptions;
  #copy: TieredCopy | undefined;

  constructor(local: Log, options: WholeLogOptions) {
    this.local = local;
    this.notify = options.notify;
    this.#options = options;
    this.refresh();
  }

  /** The committed copy; undefined if the log is not tiered. */
  get copy(): TieredCopy | undefined {
    return this.#copy;
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#options.leaderEpoch();
  }

  get startOffset(): Offset {
    const copy = this.#copy;
    return copy?.tier.oldest
      ? copy.startOffset
      : Math.max(copy?.startOffset ?? 0, this.local.logStartOffset);
  }

  /** The first offset that is read from the disk. */
  get localStartOffset(): Offset {
    return Math.max(this.startOffset, this.local.logStartOffset);
  }

  get logEndOffset(): Offset {
    return this.local.logEndOffset;
  }

  /** The epoch of the last record; -1 without one. */
  get latestEpoch(): LeaderEpoch {
    const { latestEpoch } = this.local;
    return latestEpoch >= 0 || this.#copy === undefined ? latestEpoch : this.#epochs.latestEpoch;
  }

  /** As `Log.endOffsetForEpoch`, also for the epochs of evicted records. */
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd {
    return this.#copy === undefined || epoch === this.local.latestEpoch
      ? this.local.endOffsetForEpoch(epoch)
      : this.#epochs.endOffsetFor(epoch, this.logEndOffset);
  }

  /** Returns the epoch of the offset's record; -1 if it is unknown. */
  epochAt(offset: Offset): LeaderEpoch {
    return this.#epochs.epochAt(offset);
  }

  get #epochs(): LeaderEpochs {
    return new LeaderEpochs(wholeEpochs(this.#copy?.tier, this.local));
  }

  /** Reads the copy from the metadata again. */
  refresh(): void {
    const image = this.#options.tiering?.controller.image;
    const copy = image && copyOf(image, this.local);
    this.#copy = isTiered(copy) ? copy : undefined;
    this.local.uploadedOffset = this.#copy?.tier.endOffset;
  }

  /** Whether the offset's record is only in the object store. */
  isRemote(offset: Offset): boolean {
    return (
      this.#copy !== undefined && offset < this.local.logStartOffset && offset >= this.startOffset
    );
  }

  /**
   * Returns undefined for an offset that is not remote. Otherwise it starts the download, whose
   * end wakes the waiting readers. A reader that waits also calls `ensureDownload`.
   */
  prepare(offset: Offset, kind: DownloadKind = "prefetch"): RemoteState | undefined {
    return this.isRemote(offset)
      ? (this.#options.tiering?.remote?.prepare(this, offset, kind) ?? "failed")
      : undefined;
  }

  /** Prepares the offset, and returns whether a read would have to wait for a download. */
  needsDownload(offset: Offset): boolean {
    const state = this.prepare(offset);
    return state === "loading" || state === "deferred";
  }

  /** As `Log.read`. A remote read waits for its download, and a look-up soon fails with `KEY_PENDING`. */
  read(options: ReadOptions): WholeSlice | Promise<WholeSlice> {
    return this.isRemote(options.offset)
      ? this.#remote.read(this, options)
      : this.local.read(options);
  }

  /** The object store is searched last, because it then has whatever was evicted meanwhile. */
  async offsetForTimestamp(timestampMs: number): Promise<TimestampOffset | undefined> {
    await this.trimLocal();
    const local = await this.local.offsetForTimestamp(timestampMs);
    const mayBeRemote = this.#hasRemoteFrom(timestampMs);
    return (mayBeRemote && (await this.#remote.offsetForTimestamp(this, timestampMs))) || local;
  }

  /** Returns an offset before which no batch has at least this timestamp. */
  async searchStart(timestampMs: number): Promise<Offset> {
    const local = await this.local.searchStart(timestampMs);
    return this.#hasRemoteFrom(timestampMs)
      ? ((await this.#remote.searchStart(this, timestampMs)) ?? local)
      : local;
  }

  async maxTimestampOffset(): Promise<TimestampOffset | undefined> {
    await this.trimLocal();
    const local = await this.local.maxTimestampOffset();
    const timestamp = local?.timestamp ?? 0;
    const remote = this.#hasRemoteFrom(timestamp) && (await this.#remote.maxTimestampOffset(this));
    return remote && remote.timestamp >= timestamp ? remote : local;
  }

  /** As the leader: deletes the records before a committed offset. */
  async deleteBefore(offset: Offset): Promise<void> {
    await this.#commitStart(offset);
    if (offset > this.local.logStartOffset) {
      await this.local.deleteRecordsBefore(offset);
      // The tier may have begun meanwhile, at the earlier start.
      await this.#commitStart(offset);
    }
  }

  /** Deletes the local records before the committed start, which a crash or failover has left. */
  async trimLocal(): Promise<void> {
    const offset = Math.min(this.startOffset, this.local.flushedOffset);
    if (offset > this.local.logStartOffset) {
      await this.local.deleteRecordsBefore(offset);
    }
  }

  /** As the leader: removes the records from the offset on, from the object store first. */
  async truncateCommitted(offset: Offset): Promise<void> {
    const { local } = this;
    const end =
      this.#copy === undefined ? offset : await this.#remote.truncateCommitted(this, offset);
    if (end > local.logStartOffset) {
      await local.truncateTo(end);
    } else {
      await local.truncateFullyAndStartAt(end);
    }
  }

  /**
   * Whether the local log continues the tier. An unclean election or lost unsynced writes leave a
   * leader with a shorter or a different log.
   */
  get isAligned(): boolean {
    return this.#alignment() === undefined;
  }

  /** Lets the tier win, which has only committed records. A failure ends in a pause, not an error. */
  async align(): Promise<void> {
    const { copy, local } = this;
    const runtime = this.#options.tiering?.runtime;
    const subject = `${local.topic}-${local.partition}`;
    const work = { operation: "continuing a log at its tier's end", subject };
    const fields = {
      subject,
      logEndOffset: local.logEndOffset,
      tierEndOffset: copy?.tier.endOffset,
    };
    runtime?.logger.warn(fields, "the log differs from its tier; it continues at the tier's end");
    try {
      await this.#alignment()?.();
      runtime?.stalls?.resolved(work);
    } catch (error) {
      runtime?.stalls?.retrying(work, error);
      await runtime?.clock.sleep(RETRY_MS);
    }
  }

  #alignment(): (() => Promise<void>) | undefined {
    const { leaderEpoch, local } = this;
    // A log with a later epoch than the metadata's shows that the metadata is still catching up.
    if (this.#copy === undefined || local.state !== "online" || local.latestEpoch > leaderEpoch) {
      return undefined;
    }
    const { endOffset, lastEpoch } = this.#copy.tier;
    const startAgain = () => local.truncateFullyAndStartAt(endOffset);
    if (local.logEndOffset < endOffset) {
      return startAgain;
    }
    const epochs = local.leaderEpochs;
    const last = epochs.findLast(({ startOffset }) => startOffset < endOffset);
    if (lastEpoch < 0 || endOffset <= local.logStartOffset || last?.epoch === lastEpoch) {
      return undefined;
    }
    // An earlier leader has started again at the tier's end, and this replica has its records.
    const continues = epochs.some((it) => it.startOffset === endOffset && it.epoch > lastEpoch);
    return continues ? () => local.deleteRecordsBefore(endOffset) : startAgain;
  }

  #hasRemoteFrom(timestampMs: number): boolean {
    return this.isRemote(this.startOffset) && (this.#copy?.tier.maxTimestamp ?? -1) >= timestampMs;
  }

  async #commitStart(startOffset: Offset): Promise<void> {
    if (this.#copy !== undefined && startOffset > this.#copy.startOffset) {
      const { partition, topicId } = this.local;
      const request = { topicId, partition, leaderEpoch: this.leaderEpoch, startOffset };
      await this.#options.tiering?.controller.submit("moveLogStart", request);
    }
  }

  get #remote(): RemoteLogs {
    const remote = this.#options.tiering?.remote;
    if (remote === undefined) {
      const message = `cannot reach the tiered records of ${this.local.topic}-${this.local.partition}: the broker is starting, or lacks remote.storage.url`;
      throw new MillraceError("KAFKA_STORAGE_ERROR", message);
    }
    return remote;
  }
}
