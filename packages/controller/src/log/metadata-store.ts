// The metadata log on this node with the image of what is committed, and its snapshots. On every
// node the same: what comes into the log waits here until it is known to be committed, and then
// takes effect. The commit decision is made elsewhere.

import { replay, type StoredRecord, storedRecords } from "@millrace/coordinator";
import {
  batchHeaders,
  isMillraceError,
  type LeaderEpoch,
  MillraceError,
  type Offset,
} from "@millrace/protocol";
import type { LogEnd, LogState, SnapshotEnd, Voter } from "@millrace/raft";
import type { ServerRuntime } from "@millrace/runtime";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import type { AppendOutcome, Log, LogManager } from "@millrace/storage";
import { VOTE_FILE } from "@millrace/storage";
import { imageDifference } from "../image/image-difference.js";
import type { MetadataImage } from "../image/metadata-image.js";
import { decodeMetadataRecord, type MetadataRecord } from "../image/metadata-record.js";
import { hasVoters } from "../image/metadata-version.js";
import { MetadataView } from "../image/metadata-view.js";
import { epochStarts } from "./epoch-starts.js";
import { KnownNodes } from "./known-nodes.js";
import { openMetadataLog, SNAPSHOT_INTERVAL_BYTES_DEFAULT } from "./metadata-log.js";
import { MetadataSnapshots } from "./metadata-snapshots.js";
import { readAll } from "./read-log.js";
import { VoteFile } from "./vote-file.js";

/** Other work of the node waits at most this long while entries are applied. */
const SLICE_MS = 5;
/** The number of snapshot records applied per turn of the event loop. */
const RECORDS_PER_TURN = new Budget("metadata.turn.records", 1000);

export type StoreRuntime = Pick<ServerRuntime, "clock" | "compute" | "logger" | "fileSystem">;

export interface MetadataStoreOptions {
  readonly runtime: StoreRuntime;
  readonly logs: LogManager;
  /** After this many bytes of records the metadata is written as a snapshot. Default 20 MiB. */
  readonly maxRecordBytesBetweenSnapshots?: number | undefined;
  readonly self: Voter;
  /** This node is the only voter as long as no record names any. */
  readonly isFounder: boolean;
  /**
   * The log is damaged, or cut. Resolves when it may be forgotten, because others have it all;
   * rejects with the reason why not. Default: nothing is forgotten, and a log that is cut is taken
   * as it is.
   */
  readonly mayForget?: (store: MetadataStore, damage: MillraceError) => Promise<void>;
}

/** In the log, and not known to be committed. */
interface OpenBatch {
  readonly baseOffset: Offset;
  /** Exclusive. */
  readonly endOffset: Offset;
  readonly epoch: LeaderEpoch;
  readonly timestampMs: number;
  readonly sizeBytes: number;
  readonly records: readonly MetadataRecord[];
}

export class MetadataStore {
  readonly log: Log;
  readonly view = new MetadataView();
  readonly snapshots: MetadataSnapshots;
  readonly votes: VoteFile;
  readonly nodes: KnownNodes;
  /** After the view moved on. */
  onApplied: () => void = () => undefined;
  /**
   * Records cannot be applied: this node's metadata are not the cluster's, and stay as they are
   * from now on.
   */
  onFailed: (error: unknown) => void = () => undefined;
  readonly #runtime: StoreRuntime;
  /** Oldest first. */
  #open: OpenBatch[] = [];
  #committedOffset: Offset = 0;
  #isApplying = false;
  #isFailed = false;

  private constructor(
    { runtime, self, isFounder, maxRecordBytesBetweenSnapshots }: MetadataStoreOptions,
    { log, votes }: { readonly log: Log; readonly votes: VoteFile },
  ) {
    this.#runtime = runtime;
    this.log = log;
    this.votes = votes;
    this.snapshots = new MetadataSnapshots({
      runtime,
      log,
      maxRecordBytesBetweenSnapshots:
        maxRecordBytesBetweenSnapshots ?? SNAPSHOT_INTERVAL_BYTES_DEFAULT,
    });
    // A node that has voted has a log that names the voters.
    this.nodes = new KnownNodes(self, isFounder && votes.state === undefined);
  }

  /**
   * Loads what this node has, creating the log at the first start.
   * @throws MillraceError `CORRUPT_MESSAGE` (the log is damaged), `UNSUPPORTED_VERSION` (a newer
   *   version wrote it)
   */
  static async open(options: MetadataStoreOptions): Promise<MetadataStore> {
    const { logs, isFounder, mayForget, runtime } = options;
    const log = await openMetadataLog(logs);
    const votes = await VoteFile.open(runtime.fileSystem, log.directory);
    const store = new MetadataStore(options, { log, votes });
    try {
      await store.#load();
      // All that is left could be read. But a damaged log takes no records any more, and the
      // founder of a cluster whose log names no voters would take itself for the only one.
      const isCut = isFounder && mayForget !== undefined && store.#lacksVoters;
      // A voter that may have lost entries could elect a leader that lacks them.
      const doubt = mayForget && store.nodes.voters.length > 1 ? store.#doubt : undefined;
      const damage =
        log.damage ?? doubt ?? (isCut ? `${log.directory} has lost its end` : undefined);
      if (damage !== undefined) {
        throw new MillraceError("CORRUPT_MESSAGE", damage);
      }
      return store;
    } catch (error) {
      const isDamage = isMillraceError(error) && error.code !== "UNSUPPORTED_VERSION";
      const isOnlyCopy = isFounder && votes.state === undefined && store.nodes.voters.length < 2;
      if (!isDamage || isOnlyCopy || mayForget === undefined) {
        throw error;
      }
      await mayForget(store, error);
      // First of all the disk knows that this node may have confirmed what it will not have any
      // more.
      const term = Math.max(votes.state?.term ?? 0, log.latestEpoch) + 1;
      await votes.store({ term, votedFor: null, hasLostLog: true });
      await store.snapshots.removeAll();
      await log.truncateFullyAndStartAt(0);
      await log.endDoubt();
      return new MetadataStore(options, { log, votes });
    }
  }

  /**
   * No other node ever had a say, and the log is as the release before this one writes it: in one
   * epoch, without voters. Votes are not stored then.
   */
  get isAlone(): boolean {
    return this.votes.state === undefined && this.nodes.isVoter && !hasVoters(this.view.image);
  }

  /** The node has voted, and a log that has all it had names the voters. */
  get #lacksVoters(): boolean {
    const { state } = this.votes;
    return state !== undefined && state.hasLostLog !== true && this.nodes.voters.length === 0;
  }

  /** Without its vote, one of several voters could vote twice in a term. */
  get #doubt(): string | undefined {
    const lacksVote = this.votes.state === undefined && this.nodes.isVoter;
    return lacksVote ? `${this.log.directory}/${VOTE_FILE} is missing or cut` : this.log.doubt;
  }

  /** Whether this log has everything before this place, as all logs with this place have it. */
  holds({ endOffset, epoch }: SnapshotEnd): boolean {
    return endOffset <= this.log.logEndOffset && this.#epochBefore(endOffset) === epoch;
  }

  #epochBefore(offset: Offset): LeaderEpoch | undefined {
    return epochStarts(this).findLast(({ startOffset }) => startOffset < offset)?.epoch;
  }

  get end(): LogEnd {
    const epoch = epochStarts(this).at(-1)?.epoch ?? -1;
    return { endOffset: this.log.logEndOffset, epoch };
  }

  /** As the consensus core sees the log. */
  get state(): LogState {
    const { logStartOffset, logEndOffset, writtenOffset, flushedOffset } = this.log;
    return {
      startOffset: logStartOffset,
      endOffset: logEndOffset,
      writtenOffset,
      flushedOffset,
      committedOffset: Math.min(this.#committedOffset, logEndOffset),
      epochs: epochStarts(this),
      voters: this.nodes.votersEntries,
      storedOffsets: this.nodes.storedOffsets,
    };
  }

  /** As the node that decides. The log owns the bytes from now on. */
  append(
    bytes: Uint8Array,
    options: { readonly epoch: LeaderEpoch; readonly mayUseReserve: boolean },
  ): AppendOutcome {
    const { epoch: leaderEpoch, mayUseReserve } = options;
    const outcome = this.log.append(bytes, { leaderEpoch, mayUseReserve });
    if (outcome.ok) {
      this.#remember(bytes);
    }
    return outcome;
  }

  /**
   * Batches of the node that decides, which follow on this log's end.
   * @throws MillraceError when the log does not take them
   */
  appendFetched(bytes: Uint8Array): void {
    let leaderEpoch = 0;
    for (const { header } of batchHeaders(bytes)) {
      leaderEpoch = header.leaderEpoch;
    }
    const outcome = this.log.appendAsFollower(bytes, { leaderEpoch, mayUseReserve: true });
    if (!outcome.ok) {
      throw new MillraceError(outcome.error, outcome.message);
    }
    this.#remember(bytes);
  }

  /**
   * Committed batches, from where the view or the log ends. Conflicting records in this log were
   * never committed, and are truncated.
   * @throws MillraceError as `appendFetched`
   */
  async takeCommitted(bytes: Uint8Array): Promise<void> {
    const { clock } = this.#runtime;
    let sliceStartMs = clock.monotonicMs();
    for (const { position, header } of batchHeaders(bytes)) {
      const { baseOffset, lastOffset, leaderEpoch, sizeBytes } = header;
      if (baseOffset < this.log.logEndOffset && lastOffset >= this.view.endOffset) {
        const own = this.#open.find((batch) => batch.baseOffset === baseOffset);
        if (own?.epoch !== leaderEpoch) {
          await this.truncateTo(baseOffset);
        }
      }
      if (baseOffset === this.log.logEndOffset) {
        this.appendFetched(bytes.subarray(position, position + sizeBytes));
      }
      this.commitTo(lastOffset + 1);
      if (clock.monotonicMs() - sliceStartMs >= SLICE_MS) {
        await this.#nextTurn();
        sliceStartMs = clock.monotonicMs();
      }
    }
  }

  /** Cuts everything from `offset` on, durably. */
  async truncateTo(offset: Offset): Promise<void> {
    this.#forgetFrom(offset);
    await this.log.truncateTo(offset);
  }

  /** Records that a full disk rolled back are dropped here too. */
  trim(): void {
    this.#forgetFrom(this.log.logEndOffset);
  }

  /**
   * Everything before `offset` is committed. It takes effect at once, or in slices when it is much.
   */
  commitTo(offset: Offset): void {
    this.#committedOffset = Math.max(this.#committedOffset, offset);
    this.#apply();
  }

  /**
   * Puts the snapshot that was received last in place of the log, which begins at its end from now
   * on.
   */
  async install({ endOffset }: SnapshotEnd): Promise<void> {
    this.#isApplying = true;
    const loaded = new MetadataView();
    await this.#loadSnapshot(loaded).catch((error: unknown) => {
      // No further attempt can read what a newer release has written.
      if (isMillraceError(error) && error.code === "UNSUPPORTED_VERSION") {
        this.#isFailed = true;
        this.onFailed(error);
      }
      throw error;
    });
    this.#open = [];
    await this.log.truncateFullyAndStartAt(endOffset);
    await this.snapshots.forgetBefore(endOffset);
    this.#begin(loaded.image, endOffset);
    if (endOffset > this.view.endOffset) {
      await this.#becomeLike(loaded, endOffset);
    }
    this.#isApplying = false;
    this.#runtime.logger.info({ endOffset }, "a snapshot of the metadata was fetched");
    this.commitTo(endOffset);
  }

  /** Leaves the image as the only content of the files, as far as whole segments can go. */
  replaceHistory(): Promise<void> {
    return this.snapshots.replaceHistory(() => {
      if (this.#isApplying || this.#isFailed) {
        throw new Error("the metadata of this node is incomplete");
      }
      const { endOffset, image } = this.view;
      const leaderEpoch = this.#epochBefore(endOffset) ?? 0;
      return { image, endOffset, leaderEpoch, timestampMs: this.#runtime.clock.nowMs() };
    });
  }

  async close(): Promise<void> {
    this.view.close();
    await this.snapshots.close();
    await this.votes.close();
  }

  async #load(): Promise<void> {
    const { clock, compute, logger } = this.#runtime;
    const { log, snapshots, view, votes } = this;
    const snapshotEnd = await this.#loadSnapshot(view);
    const isRefilled = votes.state !== undefined || this.nodes.voters.length === 0;
    if (isRefilled && snapshotEnd > log.flushedOffset) {
      // A stop came between the snapshot that was fetched and the log that begins at its end.
      await log.truncateFullyAndStartAt(snapshotEnd);
    }
    snapshots.assertReaches(snapshotEnd);
    this.#begin(view.image, snapshotEnd);
    const batches = snapshots.counted(readAll(log, snapshotEnd));
    if (votes.state === undefined) {
      // Nothing came into the log that others had a say in.
      const onRecord = (record: StoredRecord): void => view.replay(record);
      await replay({ batches, clock, compute, onRecord });
      this.#begin(view.image, log.logEndOffset);
    } else {
      for await (const bytes of batches) {
        this.#remember(bytes);
        await this.#nextTurn();
      }
    }
    view.countChangesFrom = log.logEndOffset;
    const { topicsById, partitionCount: partitions } = view.image;
    logger.info(
      { offset: view.endOffset, endOffset: log.logEndOffset, topics: topicsById.size, partitions },
      "metadata replayed",
    );
  }

  /** Returns where it ends; 0: there is none. */
  async #loadSnapshot(view: MetadataView): Promise<Offset> {
    const { clock, compute } = this.#runtime;
    const onRecord = (record: StoredRecord): void => view.replay(record);
    return await this.snapshots.load((batches) => {
      // A snapshot names only the recent deletions.
      this.view.removalHistory.isComplete = false;
      return replay({ batches, clock, compute, onRecord });
    });
  }

  /** All that the image holds is committed, and ends at `endOffset`. */
  #begin(image: MetadataImage, endOffset: Offset): void {
    this.nodes.begin(image, this.log.logStartOffset);
    if (this.view.endOffset < endOffset && !this.#isApplying) {
      this.view.replayedTo(endOffset);
    }
    this.#committedOffset = Math.max(this.#committedOffset, endOffset);
  }

  /** Listeners are notified through records only. */
  async #becomeLike(loaded: MetadataView, endOffset: Offset): Promise<void> {
    const { snapshots, view } = this;
    view.remember(loaded.removals);
    let slice: MetadataRecord[] = [];
    for (const record of imageDifference(view.image, loaded.image)) {
      slice.push(record);
      if (slice.length === RECORDS_PER_TURN.limit) {
        snapshots.topicsRemoved(view.followRecords(slice, view.endOffset));
        slice = [];
        await this.#nextTurn();
      }
    }
    snapshots.topicsRemoved(view.followRecords(slice, endOffset));
  }

  /** Appended records wait until they are committed. */
  #remember(bytes: Uint8Array): void {
    for (const { position, header } of batchHeaders(bytes)) {
      const { baseOffset, lastOffset, leaderEpoch: epoch, maxTimestamp, sizeBytes } = header;
      const endOffset = lastOffset + 1;
      const batch = bytes.subarray(position, position + sizeBytes);
      const records = Array.from(storedRecords(batch, this.#runtime.compute), ({ value }) =>
        decodeMetadataRecord(value ?? new Uint8Array(0)),
      );
      this.nodes.note(records, baseOffset);
      if (endOffset > this.view.endOffset) {
        this.#open.push({
          baseOffset,
          endOffset,
          epoch,
          timestampMs: maxTimestamp,
          sizeBytes,
          records,
        });
      }
    }
  }

  #forgetFrom(offset: Offset): void {
    this.#open = this.#open.filter(({ endOffset }) => endOffset <= offset);
    this.nodes.forgetFrom(offset);
  }

  #apply(): void {
    if (this.#isApplying || this.#isFailed) {
      return;
    }
    const { clock } = this.#runtime;
    const startMs = clock.monotonicMs();
    const ready = this.#open.findIndex(({ endOffset }) => endOffset > this.#committedOffset);
    const batches = this.#open.slice(0, ready < 0 ? this.#open.length : ready);
    let count = 0;
    this.#isApplying = true;
    try {
      for (const batch of batches) {
        this.#applyBatch(batch);
        count += 1;
        if (clock.monotonicMs() - startMs >= SLICE_MS) {
          break;
        }
      }
    } catch (error) {
      this.#isFailed = true;
      this.onFailed(error);
    } finally {
      this.#isApplying = false;
    }
    this.#open.splice(0, count);
    if (count > 0) {
      this.nodes.committedTo(this.view.endOffset);
      this.onApplied();
    }
    if (count < batches.length) {
      clock.defer(() => this.#apply());
    }
  }

  #applyBatch({ records, endOffset, epoch, timestampMs, sizeBytes }: OpenBatch): void {
    const { snapshots, view } = this;
    snapshots.topicsRemoved(view.followRecords(records, endOffset));
    snapshots.count(sizeBytes);
    snapshots.takeIfDue({ image: view.image, endOffset, leaderEpoch: epoch, timestampMs });
  }

  #nextTurn(): Promise<void> {
    return yieldToEventLoop(this.#runtime.clock);
  }
}
